/** The options of the connection can stand before the command (docs/reference/CLI.md "Which cluster"). */
import { expect, it } from "vitest";
import { commandGroups, withCommandFirst } from "#cli/input/leading-options";
import { runCli } from "#cli/program";
import { QuorateError } from "#common/errors";

/** Runs a command up to its attempt to connect. */
async function run(line: string) {
  let [text, target]: [string, unknown] = ["", undefined];
  const print = (more: string): void => void (text += more);
  const refuse = (options: unknown) => ((target = options), Promise.reject(new QuorateError("CLOSED", "enough")));
  const actions = { connect: refuse, startNode: refuse, up: refuse, inspect: refuse };
  const code = await runCli(line.split(" "), "0", { out: print, err: print, env: {} }, actions);
  return { code, text, target };
}

const options = "--nats nats://127.0.0.1:1 --cluster=shop";

it.each([
  "kv get e k",
  "kv ls e",
  "ring read b k",
  "cluster status",
  "locks",
  "shell",
  "bench",
  "backup --out -",
  "inspect",
  "up",
  "node --name n1 --data d",
])("%s takes them before its name as it does after it", async (command) => {
  const before = await run(`${options} ${command}`);
  expect(before.target).toMatchObject({ cluster: "shop" });
  expect(before).toEqual(await run(`${command} ${options}`));
});

it.each([
  ["--json kv --timeout 5s put e k -- --nats", "kv put --json --timeout 5s e k -- --nats"],
  ["--user kv --data ring lock a -- echo --cluster x", "lock --user kv --data ring a -- echo --cluster x"],
  ["--cluster a kv get e k --cluster b", "kv get --cluster a e k --cluster b"],
  ["--nats a --help", "--help"],
  ["--nats a help kv", "help kv"],
  ["--unknown kv get", "--unknown kv get"],
])("%s means %s", (typed, meant) => {
  expect(withCommandFirst(typed.split(" ")).join(" ")).toBe(meant);
});

it("a mistake is still a usage error that names its cause", async () => {
  expect(await run(`${options} verify d`)).toMatchObject({
    code: 2,
    text: expect.stringContaining("unknown option '--nats'"),
  });
  expect(await run(`${options} get e k`)).toMatchObject({ code: 2, text: expect.stringContaining("quorate kv get?") });
  expect(await run(`${options} kv`)).toMatchObject({
    code: 2,
    text: expect.stringContaining("Usage: quorate kv"),
  });
});

it("every command with subcommands is known as a group", async () => {
  const { text } = await run("completion bash");
  const groups = Array.from(text.matchAll(/"quorate ([^"]+)"\) commands="[^"]/g), ([, name]) => name);
  expect(new Set(groups)).toEqual(commandGroups);
});
