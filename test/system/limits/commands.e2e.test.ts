/** The rows "Input of commands" of docs/reference/LIMITS.md. Each input is a valid one, padded with white space. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { inspect } from "#cli/inspect/inspect";
import { parseJsonWithComments } from "#common/input/json-text";
import { describeLong } from "#test/support/long";
import { type Surroundings, useCommandLine } from "../../cli/in-process.ts";
import { limit } from "./rows.ts";

const { run, path, save } = useCommandLine("e");

/** Runs a command. @throws the code and the text of its errors. */
async function quorate(args: readonly string[], surroundings?: Surroundings): Promise<void> {
  const { code, err } = await run(args, surroundings);
  if (code !== 0) throw Object.assign(new Error(err), { code: /\(([A-Z_]+)\)\n$/.exec(err)?.[1] });
}

const simulate = ["simulate", "--minutes", "0.02", "--nodes", "3", "--fixed", "--jobs", "1"];

limit("line of a backup", async ({ figure, at, past }) => {
  await quorate(["kv", "put", "e", "k", "1"]);
  await quorate(["backup", "e", "--out", path("plain.backup")]);
  const [head = "", ...lines] = readFileSync(path("plain.backup"), "utf8").trimEnd().split("\n").slice(0, -1);
  const restore = (length: number) => {
    const text = `${[head, lines[0]?.padEnd(length), ...lines.slice(1)].join("\n")}\n`;
    const end = JSON.stringify({ sha256: createHash("sha256").update(text).digest("hex") });
    return quorate(["restore", save("long.backup", `${text}${end}\n`), "--as", "e=copy"]);
  };
  await past(restore(figure() + 1), figure(), "CORRUPT");
  await at(restore(figure()));

  const shell = (length: number) => quorate(["shell"], { script: `${"# a comment".padEnd(length)}\n` });
  await at(shell(figure()));
  await past(shell(figure() + 1));

  const line = JSON.stringify({ build: "other", flags: "", run: { stats: {} } });
  const resume = (length: number) =>
    quorate([...simulate, "--seeds", "1", "--results", save("results", `${line.padEnd(length)}\n`)]);
  await at(resume(figure()));
  await past(resume(figure() + 1));
});

async function recordedLines(): Promise<string[]> {
  const { simulate: record } = await import("#api/simulation");
  const { recording } = await record({ seed: 5, minutes: 0.01, nodes: 3, record: true });
  return recording.slice(0, 50).map((one) => JSON.stringify(one));
}

limit("line of `inspect --recording`", async ({ figure, at, past }) => {
  const [first = "", ...rest] = await recordedLines();
  const show = (length: number) => {
    const recording = save("recording", `${[first.padEnd(length), ...rest].join("\n")}\n`);
    // The command runs until it is stopped, and prints its address when it has read the file.
    const terminal = { out: () => void process.emit("SIGINT"), err: () => undefined, env: {} };
    return inspect({ recording, host: "127.0.0.1", port: 0 }, terminal);
  };
  await past(show(figure() + 1));
  await at(show(figure()));
});

describeLong(() => {
  limit("file of `coverage --recording`", async ({ figure, at, past }) => {
    const recording = (await recordedLines()).join("\n");
    const small = save("small", recording);
    const commands: [content: string, args: (file: string) => string[]][] = [
      [recording, (file) => ["coverage", "--recording", file]],
      ["{}", (file) => ["coverage", "--recording", small, "--counts", file]],
      ['{"faults":[],"operations":[]}', (file) => [...simulate, "--seed", "1", "--schedule", file]],
    ];
    for (const [content, args] of commands) {
      await at(quorate(args(save("large", content.padEnd(figure())))));
      await past(quorate(args(save("large", content.padEnd(figure() + 1)))));
    }
    const terminal = { out: () => undefined, err: () => undefined, env: {} };
    await past(
      inspect({ recording: small, counts: path("large"), host: "127.0.0.1", port: 0 }, terminal),
      figure(),
      "CONFIG",
    );
  });
});

limit("input of `kv commit`", async ({ figure, at, past }) => {
  const commit = (bytes: number) =>
    quorate(["kv", "commit", "e", save("commit", '{"writes":[{"key":"c","value":1}]}'.padEnd(bytes))]);
  await at(commit(figure()));
  await past(commit(figure() + 1));
});

limit("file with credentials", async ({ figure, at, past }) => {
  const get = (bytes: number) => quorate(["kv", "get", "e", "k", "--config", save("config", "{}".padEnd(bytes))]);
  await at(get(figure()));
  await past(get(figure() + 1));
});

limit("nesting of a configuration", async ({ figure, at, past }) => {
  const parse = (levels: number) => () => parseJsonWithComments("it", "[".repeat(levels) + "]".repeat(levels));
  await at(parse(figure()));
  await past(parse(figure() + 1));
});

limit("number in a value", async ({ figure, at, past }) => {
  const put = (length: number) => quorate(["kv", "put", "e", "n", `[${"1.5".padEnd(length, "0")}]`]);
  await at(put(figure()));
  await past(put(figure() + 1));
});

limit("statement of the shell", async ({ figure, at, past }) => {
  const statements = [
    (length: number) => `${"X = 1".padEnd(length - 1)}.`,
    (lines: number) => `X =${"\n".repeat(lines - 1)}1.`,
    (levels: number) => `f(${"[".repeat(levels)}1${"]".repeat(levels)}).`,
  ];
  for (const [position, statement] of statements.entries()) {
    await at(quorate(["shell"], { script: `${statement(figure(position))}\n` }));
    await past(quorate(["shell"], { script: `${statement(figure(position) + 1)}\n` }), figure(position));
  }
});
