/** `quorate ring`: quorum requests to the vnodes of a key. One line a vnode that answered. */
import type { Command } from "commander";
import { maxPartitions } from "#protocol/ring/ring";
import { atom, type RingTerm } from "#protocol/ring/ring-key";
import type { Ring, RingCallOptions, VnodeAnswer, VnodeResult } from "#services/types/public-types";
import { table, type Terminal } from "../terminal/output.ts";
import { wholeNumber } from "../input/parse.ts";
import { type Connect, type TargetOptions, withClient, within, withTargetOptions } from "../input/target.ts";
import { readValue, type ValueOptions, withValueInput } from "../input/value-input.ts";
import { showText, showValue, valueJson } from "#services/rpc/values/value-text";

interface RingCommandOptions extends TargetOptions, ValueOptions {
  readonly n?: number;
  readonly r?: number;
  readonly w?: number;
  readonly pr?: number;
  readonly pw?: number;
  readonly atoms?: true;
}

interface RingCommand {
  readonly name: "read" | "get" | "put" | "delete" | "command";
  readonly does: string;
  readonly replies: "r" | "w";
  readonly takesValue: boolean;
  readonly example: string;
  readonly run: (ring: Ring, key: RingTerm, value: unknown, options: RingCallOptions, name: string) => Promise<Printed>;
}

interface Printed {
  readonly data: unknown;
  readonly words: string;
}

const printAnswers = (answers: readonly VnodeAnswer[]): Printed => ({ data: answers, words: showAnswers(answers) });

const commands: readonly RingCommand[] = [
  {
    name: "read",
    does: "read the newest value of a key; prints null with --json when it does not exist (exit code 0)",
    replies: "r",
    takesValue: false,
    example: "quorate ring read users alice",
    run: async (ring, key, _value, options) => {
      const value = await ring.read(key, options);
      return value === undefined
        ? { data: null, words: "no such key\n" }
        : { data: { key, value }, words: `${showValue(value)}\n` };
    },
  },
  {
    name: "get",
    does: "read a key: every reply, newest first",
    replies: "r",
    takesValue: false,
    example: "quorate ring get users alice --r 3",
    run: (ring, key, _value, options) => ring.get(key, options).then(printAnswers),
  },
  {
    name: "put",
    does: "write a key, whatever it holds",
    replies: "w",
    takesValue: true,
    example: `quorate ring put users alice '{"mail":"a@example.org"}' --w 3`,
    run: (ring, key, value, options) => ring.put(key, value, options).then(printAnswers),
  },
  {
    name: "delete",
    does: "delete a key; one that is not there is no error",
    replies: "w",
    takesValue: false,
    example: "quorate ring delete users alice",
    run: (ring, key, _value, options) => ring.delete(key, options).then(printAnswers),
  },
  {
    name: "command",
    does: "send one of the nodes' vnodeCommands to the vnodes of a key, with the value as its argument",
    replies: "w",
    takesValue: true,
    example: "quorate ring command limits alice attempt",
    run: (ring, key, value, options, name) => ring.command(key, name, value, options).then(printAnswers),
  },
];

const count = wholeNumber(1, maxPartitions);
const countOrNone = wholeNumber(0, maxPartitions);

export function addRingCommand(program: Command, terminal: Terminal, connect: Connect): void {
  const ring = program.command("ring").description("eventually consistent requests over the hash ring");
  ring.addHelpText("after", `\nExamples:\n${commands.map((one) => `  ${one.example}\n`).join("")}`);
  for (const one of commands) addOne(ring, one, terminal, connect);
  addKeys(ring, terminal, connect);
}

function addKeys(parent: Command, terminal: Terminal, connect: Connect): void {
  const command = parent
    .command("keys")
    .description("list the keys of a bucket, one a line and in no order")
    .argument("<bucket>", "name of the bucket")
    .option("--atoms", "the bucket is an Erlang atom");
  withTargetOptions(command);
  command.addHelpText("after", "\nExample:\n  quorate ring keys users\n");
  command.action((bucket: string, options: RingCommandOptions) =>
    withClient(connect, options, terminal.env, async (client) => {
      for await (const key of client.ring(options.atoms === true ? atom(bucket) : bucket).keys(within(options.timeout)))
        terminal.out(`${options.json === true ? valueJson({ key }) : showKey(key)}\n`);
    }),
  );
}

export function showKey(key: RingTerm): string {
  const text = typeof key === "string" ? key : key.atom;
  const isAmbiguous = text.startsWith('"') || text.endsWith("(atom)");
  const shown = isAmbiguous ? valueJson(text) : showText(text);
  return typeof key === "string" ? shown : `${shown}  (atom)`;
}

function addOne(parent: Command, one: RingCommand, terminal: Terminal, connect: Connect): void {
  const command = parent.command(one.name).description(one.does);
  if (one.name === "delete") command.aliases(["del", "rm"]);
  command.argument("<bucket>", "name of the bucket").argument("<key>", "the key");
  const isOwn = one.name === "command";
  if (isOwn) command.argument("<name>", "name of the command");
  if (one.takesValue) withValueInput(command);
  const kind = one.replies === "r" ? "read" : isOwn ? "command" : "write";
  command
    .option("--n <count>", "how many vnodes hold the key (default: 3)", count)
    .option(`--${one.replies} <count>`, `how many must answer a ${kind} (default: a majority of n)`, count)
    .option(
      `--p${one.replies} <count>`,
      "how many of those must be primaries (default: all, but at most n - 1)",
      countOrNone,
    )
    .option("--atoms", "bucket and key are Erlang atoms, which hash differently");
  withTargetOptions(command);
  command.addHelpText("after", `\nExample:\n  ${one.example}\n`);
  command.action(async (bucket: string, key: string, ...rest: unknown[]) => {
    const { json, timeout, atoms, n, r, w, pr, pw } = command.opts<RingCommandOptions>();
    const options = command.opts<RingCommandOptions>();
    const name = isOwn ? (rest.shift() as string) : "";
    const hasValue = isOwn ? (rest[0] ?? options.stdin ?? options.file) !== undefined : one.takesValue;
    const value = hasValue ? readValue(rest[0] as string | undefined, options, terminal) : undefined;
    const term = (text: string): RingTerm => (atoms === true ? atom(text) : text);
    const given = Object.entries({ n, r, w, pr, pw }).filter(([, number]) => number !== undefined);
    const { data, words } = await withClient(connect, options, terminal.env, (client) =>
      one.run(client.ring(term(bucket)), term(key), value, { ...within(timeout), ...Object.fromEntries(given) }, name),
    );
    terminal.out(json === true ? `${valueJson(data)}\n` : words);
  });
}

function showAnswers(answers: readonly VnodeAnswer[]): string {
  const rows = answers.map((answer) => [
    answer.partition,
    answer.fallback ? `${answer.node} (fallback)` : answer.node,
    answer.status,
    shown(answer),
  ]);
  return table([["PARTITION", "NODE", "STATUS", ""], ...rows]);
}

function shown(answer: VnodeAnswer | VnodeResult): string {
  if ("result" in answer) return answer.result === undefined ? "" : showValue(answer.result);
  if (answer.status === "error") return answer.reason;
  if (answer.status !== "found") return "";
  return showValue(answer.value);
}
