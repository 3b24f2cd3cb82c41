/** The command line takes files and arguments as people save and type them, and prints nothing that acts on a terminal (docs/reference/CLI.md). */
import { execFileSync } from "node:child_process";
import { Command } from "commander";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { readConfiguration } from "#api/wiring/nats-target";
import { completeOptions } from "#cli/node/config";
import { duration, ensembleOption, nameList, settingOption, size, timeIn } from "#cli/input/parse";
import type { EnsembleClient } from "#services/types/public-types";
import { makeSettings } from "#protocol/settings";
import { patience, storeOf } from "#test/support/test-cluster";
import { savedForms, useCommandLine } from "./in-process.ts";

const { cluster, path, quorate, run, save } = useCommandLine("e");
let store: EnsembleClient;
beforeAll(async () => void (store = await storeOf(cluster(), "e")));
const valueOf = async (key: string) => (await store.get(key))?.value;

describe("a configuration", () => {
  const text = '// ours\n{\n  // where\n  "servers": "nats://a:1", /* é */\n  "nats": { "timeout": "1.5s", },\n}\n';

  it.each(savedForms(text))("has comments, trailing commas and durations: %s", (_, bytes) => {
    expect(readConfiguration(save("c.json", bytes), {})).toEqual({ servers: "nats://a:1", nats: { timeout: 1500 } });
  });

  it.each([
    ['{\n  // one\n  "user": "a"\n  "cluster": "b"\n}', "(line 4, column 3): a comma is expected"],
    ['{\n  "user": secret\n}', "(line 2, column 11): names and strings need double quotes"],
    ['{"nats": {"creds": "C:\\keys"}}', "a backslash in a string must be doubled"],
    ['{"sever": "a"}', 'did you mean "servers"?'],
    ['{"nats": {"password": "a"}}', 'did you mean "pass"?'],
  ])("an error names its place or the nearest field: %j", (content, message) => {
    expect(() => readConfiguration(save("c.json", content), {})).toThrow(message);
  });

  it("is refused in another encoding, whose letters would become U+FFFD", () => {
    const file = save("c.json", Buffer.from('{"node":{"data":"données"}}', "latin1"));
    expect(() => readConfiguration(file, {})).toThrow(/c.json is not valid UTF-8: save it as UTF-8/);
  });

  it("a node's variables take spaces, and its unknown fields and settings name the nearest one", () => {
    const node = () =>
      new Command()
        .option("--name <a>", "", "n")
        .option("--cluster <a>", "", "c")
        .option("--data <a>", "", "d")
        .option("--set <a>", "", settingOption)
        .option("--ensemble <a>", "", ensembleOption);
    const command = node();
    completeOptions(command, { QUORATE_SET: " tickMs=0.05s maxValueBytes=2 MB", QUORATE_ENSEMBLE: "a=n1, n2 b=n3" });
    expect(command.opts()).toMatchObject({
      set: { tickMs: 50, maxValueBytes: 2e6 },
      ensemble: { a: { members: ["n1", "n2"] }, b: { members: ["n3"] } },
    });
    expect(() => completeOptions(node(), { QUORATE_CONFIG: '{"node":{"nmae":"a"}}' })).toThrow('mean "name"?');
    expect(() => makeSettings({ tickms: 1 } as never)).toThrow('mean "tickMs"?');
  });
});

describe("arguments", () => {
  it("take units, spaces and any letter case", async () => {
    const durations = ["500", "30s", "1.1s", "5M", "1h30m", "2 days", "0.1ms"].map(duration(0, 2 ** 31));
    expect(durations).toEqual([500, 30_000, 1100, 300_000, 5_400_000, 172_800_000, 1]);
    expect(["7", "2MB", "1.5kib"].map(size(0, 2 ** 31))).toEqual([7, 2e6, 1536]);
    expect([timeIn(1000, "2"), timeIn(1000, "2m"), timeIn(60_000, "30s")]).toEqual([2, 120, 0.5]);
    expect(nameList(" n1, n2")).toEqual(["n1", "n2"]);
    expect((await quorate("kv put e t 1 --ttl 1h --timeout 5m")).code).toBe(0);
    expect((await store.get("t"))?.expiresInMs).toBeGreaterThan(3_000_000);
    expect((await quorate("up --log-level INFO")).err).toContain("starts no node");
  });

  it.each(["", "1.5", "1,5s", "-1s", "1x", "1s2", "1e3", "s", "2d", "1constructor"])("%j is no duration", (text) => {
    expect(() => duration(0, 86_400_000)(text)).toThrow("such as 30s");
  });

  it.each([
    ["kv gte", "Did you mean get?"],
    ["clustr", "Did you mean cluster?"],
    ["put e k 1", "quorate kv put?"],
    ["kv set e k 1", "quorate kv put?"],
  ])("a mistyped command gets a suggestion: %s", async (words, hint) => {
    expect(await quorate(words)).toMatchObject({ code: 2, err: expect.stringContaining(hint) });
  });
});

describe("a value", () => {
  it.each([
    [Buffer.from('\ufeff{"a":1}\r\n', "utf16le"), [], { a: 1 }],
    ["\ufeffhello\n", [], "hello\n"],
    ["42", ["--type", "text"], "42"],
    ["\ufeffa", ["--type", "bytes"], Buffer.from("\ufeffa")],
  ])("comes from a file: %j", async (content, flags, value) => {
    expect((await quorate("kv put e f --file", save("v", content), ...flags)).code).toBe(0);
    expect(await valueOf("f")).toEqual(value);
  });

  it("has exactly one source", async () => {
    for (const words of ["kv put e d", "kv put e d 1 --stdin", "kv put e d --stdin --config -"])
      expect((await quorate(words)).code).toBe(2);
  });

  it("is printed exactly by --raw, and its absence is a failure", async () => {
    await store.atomic().put("s", "a\x1b\n").put("o", { a: 1n }).put("b", Buffer.of(255)).commit();
    expect([(await quorate("kv get e s --raw")).out, (await quorate("kv get e o --raw")).out]).toEqual([
      "a\x1b\n",
      '{"a":1}',
    ]);
    const outBytes = vi.fn();
    await run(["kv", "get", "e", "b", "--raw"], { outBytes });
    expect(outBytes.mock.calls).toEqual([[Buffer.of(255)]]);
    expect(await quorate("kv get e absent --raw")).toMatchObject({ code: 1, out: "" });
  });
});

describe("a shell script", () => {
  const script =
    '# seed\nkv put e j {"a": [1, "x ]"]}  # JSON\n\nquorate kv put e c #fff\nX = 1. # one\nkv put e # {\\"b\\":2}\n';

  it.each(savedForms(script))("has comments and JSON: %s", async (_, bytes) => {
    await store.atomic().delete("j").delete("c").delete("#").commit();
    expect(await run(["shell"], { script: bytes })).toMatchObject({ code: 0, err: "" });
    expect(await Promise.all(["j", "c", "#"].map(valueOf))).toEqual([{ a: [1, "x ]"] }, "#fff", { b: 2 }]);
  });

  it.each([
    ["kv putt e b 2", "INVALID_ARGUMENT"],
    ["kvv put e b 2", "INVALID_ARGUMENT"],
    ["kv put e 'b 2", "INVALID_ARGUMENT"],
    ["kv --timeout 5m get e b --data d", "INVALID_ARGUMENT"],
    ["ring:putt({b, k}, 1).", "INVALID_ARGUMENT"],
    ["X = {1", "INVALID_ARGUMENT"],
    ["kv create e a 2", "PRECONDITION_FAILED"],
    ["kv get none a", "NO_SUCH_ENSEMBLE"],
    ["ring:put({b, k}, 1, #{w => 4}).", "N_VAL_VIOLATION"],
  ])("with the line %s ends with %s, which nobody retries", async (line, code) => {
    const script = `kv --timeout 5m put e a 1\n${line}\n`;
    expect(await run(["shell"], { script })).toMatchObject({
      code: 1,
      err: expect.stringMatching(`1 of the lines.*\\(${code}\\)\n$`),
    });
    const { err } = await run(["shell", "--json"], { script });
    expect(JSON.parse(err.trim().split("\n").at(-1)!)).toMatchObject({ error: { code } });
  });

  it("runs the line after a mistyped word", async () => {
    const { code, err } = await run(["shell"], { script: "qiut\nkv put e afterTypo 1\n" });
    expect([code, err]).toEqual([1, expect.stringContaining('no command qiut; did you mean "quit"?')]);
    expect(await valueOf("afterTypo")).toBeDefined();
  });

  it("gets the line with each complaint, and cannot give its own lines to a command", async () => {
    const lines = "\nkv get e\nX =\n  Y.\nkvv get e a\nkv put e w {a:1}\nkv put e w --stdin\nkv import e\nZ = {";
    const { code, err } = await run(["shell"], { script: lines });
    expect([code, ...(err.match(/^line \d+/gm) ?? [])]).toEqual([1, ...[2, 3, 5, 6, 7, 8, 9].map((n) => `line ${n}`)]);
    expect(err).toContain('did you mean "kv"?');
    const json = await run(["shell", "--json"], { script: "\nkv get e" });
    expect(JSON.parse(json.err.split("\n")[0]!)).toMatchObject({ line: 2, error: { code: "INVALID_ARGUMENT" } });
  });
});

describe("a command that destroys data", () => {
  it.each(["kv delete e p/ --prefix", "kv rm e p/ --prefix", "kv clear e p/"])(
    "%s asks on a terminal",
    async (words) => {
      const answered = async (answer: string | undefined, ...flags: string[]) => {
        await store.atomic().put("p/1", 1).put("p", 1).commit();
        const { code } = await run([...words.split(" "), ...flags], {
          ask: answer === undefined ? undefined : async () => answer,
        });
        return [code, await valueOf("p/1"), await valueOf("p")];
      };
      expect(await answered("")).toEqual([1, 1, 1]);
      for (const ended of [await answered("Y"), await answered("n", "--yes"), await answered(undefined)])
        expect(ended).toEqual([0, undefined, 1]);
    },
  );

  it.each(["cluster delete-ensemble e", "cluster remove n3", "cluster recover e --node n1", "up --fresh --data ."])(
    "%s does nothing after a no",
    async (words) => {
      const ended = await run(words.split(" "), { ask: async () => "no" });
      expect(ended).toMatchObject({ code: 1, err: expect.stringContaining("nothing was changed") });
    },
  );

  it("refuses an empty prefix, and does not ask about one key", async () => {
    expect((await quorate("kv delete e --prefix", "")).code).toBe(2);
    await store.put("one", 1);
    expect((await run(["kv", "del", "e", "one"], { ask: expect.unreachable })).out).toBe("deleted\n");
    expect((await quorate("kv ls e one")).out).toBe("");
  });
});

it("no output for people has a control character or a forged line", async () => {
  const odd = "x\x1b[2J\x9b\u202e\nforged";
  await store.put(odd, { [odd]: odd });
  const lock = await store.acquire(odd);
  for (const args of [
    ["kv", "get", "e", odd],
    ["kv", "create", "e", odd, "1"],
    ["kv", "put", "e", "k", "--file", odd],
    ["kv", "import", "e", odd],
    ["kv", odd],
    ["verify", odd],
    ["restore", odd],
    ["lock", odd, "--ensemble", "e", "--wait", "0", "--", "true"],
    ["cluster", "access", "u", "--read", `e/${odd}`],
  ]) {
    const { out, err } = await run(args);
    expect([args, out + err]).toEqual([args, expect.not.stringMatching(/[^\n -~]|^forged/m)]);
  }
  await quorate("cluster access --open");
  await lock.release();
});

it("bash completes commands, aliases and flags", async () => {
  const script = save("quorate.bash", (await quorate("completion BASH")).out);
  const complete = (...words: string[]) => {
    const program = 'source "$0"; COMP_WORDS=(quorate "$@"); COMP_CWORD=$#; _quorate; echo "${COMPREPLY[*]}"';
    return execFileSync("bash", ["-c", program, script, ...words], { cwd: path(""), encoding: "utf8" }).trim();
  };
  expect([complete("cl"), complete("kv", "im"), complete("kv", "rm", "e", "--pre"), complete("kv", "get", "")]).toEqual(
    [...["cluster", "import", "--prefix", ""]],
  );
});

it("cluster health has a line for each problem, and exits with 0 only without one", async () => {
  const health = (code: number, out: unknown) =>
    vi.waitFor(async () => expect(await quorate("cluster health")).toMatchObject({ code, out }), patience);
  await health(0, "healthy\n");
  await cluster().kill("n3");
  await health(1, "node n3 does not answer\n");
  await cluster().kill("n2");
  await health(1, expect.stringMatching(/^node n2 .*\nnode n3 .*\nensemble e has no leader, because too few .*\n/));
  expect(JSON.parse((await quorate("cluster health --json")).out)).toMatchObject({ healthy: false });
});
