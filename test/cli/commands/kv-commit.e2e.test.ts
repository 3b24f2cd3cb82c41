/** `quorate kv commit` (docs/reference/CLI.md), with a real node and a real standard input. */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { connect, startNode } from "#api/quorate";
import { parseCommitInput } from "#cli/input/commit-input";
import { exitCodeOf } from "#cli/terminal/output";
import type { EnsembleClient } from "#services/types/public-types";
import { startTestNats } from "#test/support/nats-server";

const main = join(import.meta.dirname, "../../../dist/cli/main.js");
const directory = mkdtempSync(join(tmpdir(), "quorate-commit-"));
let url: string;
let store: EnsembleClient;
let stop: () => Promise<void>;

beforeAll(async () => {
  const dataDir = join(directory, "n1");
  const nats = await startTestNats();
  url = nats.url;
  const common = { cluster: "demo", servers: url };
  const node = await startNode({ ...common, name: "n1", dataDir, members: ["n1"], logLevel: "error" });
  await node.ensureEnsemble("demo", { members: ["n1"] });
  const client = await connect({ ...common, timeoutMs: 60_000 });
  store = client.ensemble("demo");
  stop = async () => {
    await client.close();
    await node.stop();
    await nats.stop();
    rmSync(directory, { recursive: true, force: true });
  };
});
afterAll(() => stop());

function run(file: string, args: string[], input: string | Buffer) {
  const child = spawn(file, args, { env: { PATH: process.env["PATH"], NATS_URL: url } });
  let [out, err] = ["", ""];
  child.stdout.setEncoding("utf8").on("data", (text) => (out += text));
  child.stderr.setEncoding("utf8").on("data", (text) => (err += text));
  child.stdin.on("error", () => undefined).end(input);
  return new Promise<{ code: number | null; out: string; err: string }>((resolve) =>
    child.once("close", (code) => resolve({ code, out, err })),
  );
}

const commit = (input: string | Buffer, ...flags: string[]) =>
  run(process.execPath, [main, "kv", "commit", "demo", "--timeout", "60000", ...flags], input);

it("applies puts and deletes together, keeps every digit, and prints the versions", async () => {
  const { version } = await store.put("a", 100);
  await store.put("gone", 1);
  const ended = await commit(`{
    "checks": [{ "key": "a", "version": "${version}" }, { "key": "b", "version": null }],
    "writes": [{ "key": "a", "value": 12345678901234567890 }, { "key": "b", "value": null, "ttlMs": 600000 }, { "key": "gone", "delete": true }]
  }`);
  const [a, b, gone] = await store.getMany(["a", "b", "gone"]);
  expect(ended).toEqual({ code: 0, out: `a     ${a?.version}\nb     ${b?.version}\ngone  deleted\n`, err: "" });
  expect([a?.value, b?.value, gone]).toEqual([12345678901234567890n, null, undefined]);
  expect(b?.expiresInMs).toBeGreaterThan(0);
});

it("reads a file, and says where a commit in an argument belongs", async () => {
  const file = join(directory, "commit.json");
  writeFileSync(file, '{"writes":[{"key":"filed","value":1,"ttlMs":"10m"}]}');
  expect([(await commit("", file)).code, (await commit("", "--file", file)).code]).toEqual([0, 0]);
  expect((await store.get("filed"))?.expiresInMs).toBeGreaterThan(60_000);
  expect(await commit("", '{"writes":[]}')).toMatchObject({ code: 2, err: expect.stringContaining("standard input") });
});

it("prints the versions as JSON, whatever the keys are called", async () => {
  const { code, out } = await commit('{"writes":[{"key":"__proto__","value":1}]}', "--json");
  expect([code, out]).toEqual([0, `{"versions":{"__proto__":"${(await store.get("__proto__"))?.version}"}}\n`]);
});

it("a failed check writes nothing, exits with 1, and names its keys", async () => {
  await store.atomic().put("x", 1).put("y", 1).commit();
  const checks = ["x", "free", "y"].map((key) => ({ key, version: null }));
  const { code, out, err } = await commit(JSON.stringify({ checks, writes: [{ key: "free", value: 1 }] }), "--json");
  expect([code, out]).toEqual([1, ""]);
  expect(JSON.parse(err).error).toEqual({
    code: "PRECONDITION_FAILED",
    message: expect.stringContaining('"x", "y"'),
    keys: ["x", "y"],
  });
  expect(await store.get("free")).toBeUndefined();
});

it.each([
  ["no part", "{}", "the commit is empty"],
  ["a key written twice", '{"writes":[{"key":"no","value":1},{"key":"no","delete":true}]}', '"no" twice'],
  ["a commit above the nodes' limit", `{"writes":[{"key":"no","value":"${"x".repeat(600_000)}"}]}`, "maxValueBytes"],
  ["input above the limit", Buffer.alloc(2 ** 24 + 1, " "), "more than 16777216 bytes"],
])("exits with 2 and writes nothing: %s", async (_, input, cause) => {
  expect(await commit(input)).toEqual({ code: 2, out: "", err: expect.stringContaining(cause) });
  expect(await store.get("no")).toBeUndefined();
});

it("refuses to share standard input with --config", async () => {
  expect(await commit("{}", "--config", "-")).toMatchObject({ code: 2, err: expect.stringContaining("--config") });
});

it("is refused inside the shell, whose later lines it would consume", async () => {
  const { out, err } = await run(process.execPath, [main, "shell"], "kv commit demo\nkv put demo later 1\n");
  expect(out + err).toContain("outside the shell");
  expect((await store.get("later"))?.value).toBe(1);
});

it.skipIf(process.platform !== "linux")("does not wait for a terminal", async () => {
  // `script` of util-linux runs the command on a pseudo-terminal.
  const ended = await run("script", ["-qec", `"${process.execPath}" "${main}" kv commit demo`, "/dev/null"], "");
  expect(ended).toMatchObject({ code: 2, out: expect.stringContaining("standard input is a terminal") });
});

it("takes the type of a value, as the gateway does", async () => {
  expect((await commit('{"writes":[{"key":"typed","value":"AQI=","type":"bytes"}]}')).code).toBe(0);
  expect([...((await store.get("typed"))!.value as Uint8Array)]).toEqual([1, 2]);
});

const document = '{\r\n"writes": [{"key": "é😀", "value": {"key": "}\\":", "value": {"key": 1}}}]\r\n}\r\n';

it.each([
  ["UTF-8", Buffer.from(document)],
  ["UTF-8 with a BOM", Buffer.from(`\ufeff${document}`)],
  ["UTF-16LE with a BOM", Buffer.from(`\ufeff${document}`, "utf16le")],
  ["UTF-16BE with a BOM", Buffer.from(`\ufeff${document}`, "utf16le").swap16()],
])("reads CRLF in %s", (_, bytes) => {
  const writes = [{ key: "é😀", isDelete: false, value: { key: '}":', value: { key: 1 } } }];
  expect(parseCommitInput(bytes)).toEqual({ checks: [], writes });
});

it.each([
  ["standard input is empty", " \r\n"],
  ["not JSON (line 2, column 1)", '{"writes":[]}\n{}'],
  ["not valid UTF-8", Buffer.from('{"writes":[{"key":"é","value":1}]}', "latin1")],
  ["the commit must be an object", "[]"],
  ['the commit has the unknown field "check"', '{"check":[]}'],
  ['"writes[0]" has the unknown field "ttl"', '{"writes":[{"key":"a","value":1,"ttl":5}]}'],
  ['the field "checks" twice', '{"checks":[{"key":"a","version":null}],"checks":[]}'],
  ['"writes" must be an array', '{"writes":{"a":1}}'],
  ['"checks[0]" needs the field "version"', '{"checks":[{"key":"a"}]}'],
  ['"checks[0].version" must be a string or null', '{"checks":[{"key":"a","version":1.10}]}'],
  ['"writes[1]" needs the field "key"', '{"writes":[{"key":"a","value":1},{"value":1}]}'],
  ['"writes[0]" needs either', '{"writes":[{"key":"a"}]}'],
  ['"writes[0]" needs either', '{"writes":[{"key":"a","value":1,"delete":true}]}'],
  ['"writes[0].delete" must be true or false', '{"writes":[{"key":"a","delete":"false"}]}'],
  ['"writes[0].ttlMs" takes', '{"writes":[{"key":"a","value":1,"ttlMs":"soon"}]}'],
  ["would be stored as Infinity", '{"writes":[{"key":"a","value":1e999}]}'],
  ["too long", `{"writes":[{"key":"a","value":"${"\\n".repeat(8e6)}"}]}`],
  ["nested too deeply", `{"writes":[{"key":"a","value":${"[".repeat(1e5)}12345678901234567890${"]".repeat(1e5)}}]}`],
])("a usage error names its cause: %s", async (cause, input) => {
  const error = await (async () => parseCommitInput(Buffer.from(input)))().catch((thrown) => thrown);
  expect([exitCodeOf(error), error.message]).toEqual([2, expect.stringContaining(cause)]);
});

it("warns if a date loses its microseconds", async () => {
  const value = { $date: "2026-03-01T00:00:00.123456" };
  const { code, err } = await commit(JSON.stringify({ writes: [{ key: "date", type: "tagged", value }] }));
  expect([code, err]).toEqual([0, expect.stringMatching(/^warning: .*below a millisecond.*\n$/)]);
});
