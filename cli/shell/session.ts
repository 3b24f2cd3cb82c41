/**
 * A session of the shell has variables, calls the ring as in riak_core's tutorial, and runs the commands of the command
 * line. It uses no terminal: it takes a line, and returns text.
 */
import { type ErrorCode, QuorateError } from "#common/errors";
import { isAtomText, type RingTerm } from "#protocol/ring/ring-key";
import type { QuorateClient, RingCallOptions, Ring, VnodeAnswer } from "#services/types/public-types";
import { RingError } from "#services/ring/client/ring-error";
import { suggestionFor } from "#common/nearest-name";
import { type ShellExpression, parseStatements, type Statement, SyntaxFault, Unfinished } from "./parser.ts";
import {
  atomTerm,
  binaryTerm,
  fromValue,
  listTerm,
  numberTerm,
  printTerm,
  type ShellTerm,
  toValue,
  tupleTerm,
} from "./terms.ts";
import { wordsOf } from "./words.ts";

/** The commands of the command line that the shell offers, with their subcommands. */
export type ShellCommands = Readonly<Record<string, readonly string[]>>;

export interface ShellSessionOptions {
  readonly commands: ShellCommands;
  readonly client: QuorateClient;
  /** The default n, r and w of a call. */
  readonly counts: { readonly n: number; readonly r: number; readonly w: number };
  readonly timeoutMs?: number;
  /**
   * Runs a command of the command line on this session's client. It returns the output, and the error code of a
   * failure.
   */
  run(words: readonly string[]): Promise<{ readonly text: string; readonly code?: ErrorCode }>;
}

/** The result of evaluating a line. */
export type Evaluated =
  /** The line is complete, and `text` is printed unchanged. */
  | { readonly kind: "done"; readonly text: string }
  | { readonly kind: "failed"; readonly text: string; readonly code: ErrorCode }
  /** The statement goes on in the next line. */
  | { readonly kind: "more" }
  | { readonly kind: "quit" };

const modules = ["ring", "tanodb"];
const functions = ["get", "put", "delete", "ping"];

const commandHelp = ([name, subcommands]: [string, readonly string[]]): string =>
  `  ${name} ${subcommands.join("|")}`.trimEnd();

const shellHelp = (commands: ShellCommands): string => `Statements end with a dot, as in an Erlang shell:
  K1 = {ns, k1}.            a bucket and a key: atoms, or binaries <<"like this">>
  ring:put(K1, v1).         every vnode's reply; tanodb: is the same
  ring:get(K1, #{r => 2}).  options n, r, w, pr, pw
  ring:delete(K1).  ring:ping(K1).
  b().  f().  f(K1).        the variables; forget them, or one
Commands are those of the command line, as in "kv get demo alice"; each takes --help:
${Object.entries(commands).map(commandHelp).join("\n")}
  help                      this
  quit                      also q(). and Ctrl-D
`;

class ShellError extends Error {}

/** The result of a line that is wrong in itself, so that no retry can help. */
function mistake(text: string): Evaluated {
  return { kind: "failed", text, code: "INVALID_ARGUMENT" };
}

export class ShellSession {
  readonly #options: ShellSessionOptions;
  readonly #variables = new Map<string, ShellTerm>();
  readonly #commands: ShellCommands;
  #pending = "";

  constructor(options: ShellSessionOptions) {
    this.#options = options;
    this.#commands = options.commands;
  }

  /** Whether a statement waits for its end. */
  get isOpen(): boolean {
    return this.#pending !== "";
  }

  /** Discards an unfinished statement, as Ctrl-C does. */
  abandon(): void {
    this.#pending = "";
  }

  async evaluate(line: string): Promise<Evaluated> {
    if (!this.isOpen) {
      // Lines are often copied from a terminal or a document, with the program's name.
      const command = line.replace(/^\s*(?:npx\s+)?quorate\s+(?=[a-z])/, "");
      const word = /^\s*([a-z]+)(?=\s|$)/.exec(command)?.[1];
      if (/^\s*(?:$|#(?!\{))/.test(line)) return { kind: "done", text: "" };
      if (word === "quit" || word === "exit") return { kind: "quit" };
      if (word === "help") return { kind: "done", text: shellHelp(this.#commands) };
      if (word !== undefined && Object.hasOwn(this.#commands, word)) return this.#command(command);
      // No statement begins with two words. One word alone is a mistyped command too, and must not swallow the next
      // line.
      const [, unknown] = /^\s*([a-z][\w-]*)\s+[a-z-]/i.exec(command) ?? /^\s*([a-z][\w-]*)\s*$/.exec(command) ?? [];
      if (unknown !== undefined) {
        const hint = suggestionFor(unknown, [...Object.keys(this.#commands), "help", "quit"]) || "; help lists them";
        return mistake(`* syntax error: the shell has no command ${unknown}${hint}\n`);
      }
    }
    this.#pending += `${line}\n`;
    let statements: Statement[];
    try {
      statements = parseStatements(this.#pending);
    } catch (error) {
      if (error instanceof Unfinished) return { kind: "more" };
      this.#pending = "";
      if (error instanceof SyntaxFault) return mistake(`* syntax error: ${error.message}\n`);
      throw error;
    }
    this.#pending = "";
    return this.#carryOut(statements);
  }

  /** Returns the completions at the end of `line`, and the part of the line that they replace. */
  complete(line: string): [string[], string] {
    const [, command, sub] = /^\s*([a-z]+)\s+(\S*)$/.exec(line) ?? [];
    if (command !== undefined && Object.hasOwn(this.#commands, command))
      return [
        (this.#commands[command] ?? []).filter((one) => one.startsWith(sub ?? "")).map((one) => `${one} `),
        sub ?? "",
      ];
    const part = /[\w@:]*$/.exec(line)?.[0] ?? "";
    const isFirst = line.trimStart() === part;
    const words = [
      ...modules.flatMap((module) => functions.map((name) => `${module}:${name}(`)),
      ...this.#variables.keys(),
      ...(isFirst
        ? [...Object.keys(this.#commands).map((one) => `${one} `), "help", "quit", "b().", "f().", "q()."]
        : []),
    ];
    return [words.filter((one) => one.startsWith(part)), part];
  }

  async #command(line: string): Promise<Evaluated> {
    const words = wordsOf(line);
    if (words === undefined) return mistake("* a quote is not closed\n");
    const { text, code } = await this.#options.run(words);
    return code === undefined ? { kind: "done", text } : { kind: "failed", text, code };
  }

  async #carryOut(statements: readonly Statement[]): Promise<Evaluated> {
    let text = "";
    for (const { variable, expression } of statements) {
      if (expression.kind === "call" && expression.module === "" && expression.name === "q") return { kind: "quit" };
      try {
        const { term, notes } = await this.#value(expression);
        if (variable !== undefined) this.#bind(variable, term);
        text += `${layout(term)}\n${notes}`;
      } catch (error) {
        if (error instanceof ShellError) return mistake(`${text}${error.message}\n`);
        if (error instanceof QuorateError)
          return { kind: "failed", text: `${text}${layout(errorTerm(error))}\n`, code: error.code };
        throw error;
      }
    }
    return { kind: "done", text };
  }

  #bind(name: string, term: ShellTerm): void {
    const bound = this.#variables.get(name);
    if (bound === undefined) this.#variables.set(name, term);
    else if (printTerm(bound) !== printTerm(term))
      throw new ShellError(`** exception error: no match of right hand side value ${printTerm(term)}`);
  }

  async #value(expression: ShellExpression): Promise<{ readonly term: ShellTerm; readonly notes: string }> {
    if (expression.kind !== "call") return { term: this.#term(expression), notes: "" };
    const args = expression.args.map((arg) =>
      isForget(expression) ? arg : { kind: "term" as const, term: this.#term(arg) },
    );
    if (expression.module === "") return { term: this.#own(expression.name, args), notes: "" };
    return this.#ring(
      expression.module,
      expression.name,
      args.map((arg) => this.#term(arg)),
    );
  }

  #term(expression: ShellExpression): ShellTerm {
    switch (expression.kind) {
      case "term":
        return expression.term;
      case "variable": {
        const term = this.#variables.get(expression.name);
        if (term === undefined) throw new ShellError(`* variable '${expression.name}' is unbound`);
        return term;
      }
      case "tuple":
      case "list":
        return { kind: expression.kind, items: expression.items.map((item) => this.#term(item)) };
      case "map":
        return {
          kind: "map",
          entries: expression.entries.map(([key, value]) => [this.#term(key), this.#term(value)]),
        };
      case "call":
        throw new ShellError("* a call stands alone, or after a variable and =");
    }
  }

  /** The shell's own functions, named as Erlang's shell names them. */
  #own(name: string, args: readonly ShellExpression[]): ShellTerm {
    const [arg] = args;
    if (name === "f") {
      if (arg === undefined) this.#variables.clear();
      else if (arg.kind === "variable") this.#variables.delete(arg.name);
      return atomTerm("ok");
    }
    if (name === "b") {
      const bound = [...this.#variables].map(([variable, term]) => tupleTerm(atomTerm(variable), term));
      return listTerm(bound);
    }
    throw new ShellError(`** exception error: undefined shell command ${name}/${args.length}`);
  }

  async #ring(
    module: string,
    name: string,
    args: readonly ShellTerm[],
  ): Promise<{ readonly term: ShellTerm; readonly notes: string }> {
    const takesValue = name === "put";
    const least = takesValue ? 2 : 1;
    if (!modules.includes(module) || !functions.includes(name) || args.length < least || args.length > least + 1)
      throw new ShellError(`** exception error: undefined function ${module}:${name}/${args.length}`);
    const [bucket, key] = ringKeyOf(args[0] as ShellTerm);
    const { client, timeoutMs, counts } = this.#options;
    const options: RingCallOptions = {
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
      ...counts,
      ...countsOf(args[least]),
    };
    const answers = await called(client.ring(bucket), name, key, args[1], options);
    const term = tupleTerm(atomTerm("ok"), listTerm(answers.map((answer) => answerTerm(answer, args[0] as ShellTerm))));
    return { term, notes: notesOn(answers) };
  }
}

function isForget(expression: ShellExpression): boolean {
  return expression.kind === "call" && expression.module === "" && expression.name === "f";
}

function called(
  ring: Ring,
  name: string,
  key: RingTerm,
  value: ShellTerm | undefined,
  options: RingCallOptions,
): Promise<VnodeAnswer[]> {
  if (name === "get") return ring.get(key, options);
  if (name === "put") return ring.put(key, toValue(value as ShellTerm), options);
  return name === "delete" ? ring.delete(key, options) : ring.ping(key, options);
}

function ringKeyOf(term: ShellTerm): [RingTerm, RingTerm] {
  const items = term.kind === "tuple" && term.items.length === 2 ? term.items.map(ringTermOf) : [];
  const [bucket, key] = items;
  if (bucket === undefined || key === undefined)
    throw new ShellError(
      `** exception error: bad argument: a key is {Bucket, Key}, atoms or binaries, not ${printTerm(term)}`,
    );
  return [bucket, key];
}

function ringTermOf(term: ShellTerm): RingTerm | undefined {
  if (term.kind === "binary") return term.text;
  return term.kind === "atom" && isAtomText(term.name) ? { atom: term.name } : undefined;
}

function countsOf(term: ShellTerm | undefined): RingCallOptions {
  if (term === undefined) return {};
  const value = toValue(term);
  if (term.kind !== "map") throw new ShellError(`** exception error: bad argument: options are a map like #{r => 2}`);
  return value as RingCallOptions;
}

/** Source: riak_core "Quorum Requests": `{ok, P}`, `{not_found, P, Key}`, `{found, P, {Key, Value}}`. */
function answerTerm(answer: VnodeAnswer, key: ShellTerm): ShellTerm {
  const partition = numberTerm(BigInt(answer.partition));
  switch (answer.status) {
    case "ok":
      return tupleTerm(atomTerm("ok"), partition);
    case "notFound":
      return tupleTerm(atomTerm("not_found"), partition, key);
    case "found":
      return tupleTerm(atomTerm("found"), partition, tupleTerm(key, fromValue(answer.value)));
    case "error":
      return tupleTerm(atomTerm("error"), partition, atomTerm(answer.reason));
  }
}

/** Returns notes on the details that a reply's tuple cannot show. */
function notesOn(answers: readonly VnodeAnswer[]): string {
  return answers
    .filter(({ fallback }) => fallback)
    .map(({ partition, node }) => `% ${partition}: ${node} answered, a fallback\n`)
    .join("");
}

function errorTerm(error: QuorateError): ShellTerm {
  const missing = error instanceof RingError ? error.missing.map((partition) => numberTerm(BigInt(partition))) : [];
  const details: [ShellTerm, ShellTerm][] = [
    [atomTerm("code"), atomTerm(error.code)],
    [atomTerm("message"), binaryTerm(error.message)],
    ...(missing.length > 0 ? [[atomTerm("missing"), listTerm(missing)] as [ShellTerm, ShellTerm]] : []),
  ];
  return tupleTerm(atomTerm("error"), { kind: "map", entries: details });
}

/** Formats a term with one reply on each line, as in riak_core's tutorial. */
function layout(term: ShellTerm): string {
  const [tag, list] = term.kind === "tuple" ? term.items : [];
  if (tag?.kind !== "atom" || list?.kind !== "list" || list.items.length === 0) return printTerm(term);
  return `{${printTerm(tag)},[${list.items.map(printTerm).join(",\n     ")}]}`;
}
