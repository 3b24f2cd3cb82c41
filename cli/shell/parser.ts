/**
 * Parses the shell's statements, such as `K1 = {ns, k1}.`, `ring:get(K1).` and `f().` A statement ends with a dot, as
 * in an Erlang shell.
 */
import { exactNumber } from "#services/rpc/values/value-text";
import { atomTerm, binaryTerm, numberTerm, type ShellTerm } from "./terms.ts";

/** A term that may hold variables and one call. */
export type ShellExpression =
  | { readonly kind: "term"; readonly term: ShellTerm }
  | { readonly kind: "variable"; readonly name: string }
  | { readonly kind: "tuple" | "list"; readonly items: readonly ShellExpression[] }
  | { readonly kind: "map"; readonly entries: readonly (readonly [ShellExpression, ShellExpression])[] }
  /** `module:name(args)`; a shell's own functions have no module. */
  | {
      readonly kind: "call";
      readonly module: string;
      readonly name: string;
      readonly args: readonly ShellExpression[];
    };

export interface Statement {
  /** The variable that is bound, if any. */
  readonly variable: string | undefined;
  readonly expression: ShellExpression;
}

/** The text ends before the statement does: more lines are awaited. */
export class Unfinished extends Error {}
export class SyntaxFault extends Error {}

/** The limits of a statement. An unfinished one is parsed again with each line, and the parser uses the stack. */
const maxStatementLength = 2 ** 22;
const maxStatementLines = 2000;
const maxDepth = 100;

interface ShellToken {
  readonly kind: "atom" | "variable" | "number" | "string" | "sign";
  readonly text: string;
}

/**
 * Each loop of the pattern is a `*` over single code units, for which V8 keeps no backtracking stack. A `+`, the flag `u`
 * or a loop over alternatives would overflow that stack within the longest statement.
 */
const tokenPattern =
  /\s\s*|(?:%|#(?!\{))[^\n]*|(?<number>-?\d\d*(?:\.\d\d*)?(?:[eE][+-]?\d\d*)?)|(?<variable>[A-Z_][\w@]*)|(?<atom>[a-z][\w@]*)|(?<quote>["'])|(?<sign><<|>>|=>|#\{|[{}[\](),:=.])/y;

function tokensOf(text: string): ShellToken[] {
  const tokens: ShellToken[] = [];
  let at = 0;
  while (at < text.length) {
    tokenPattern.lastIndex = at;
    const match = tokenPattern.exec(text);
    if (match === null) throw new SyntaxFault(`what is ${JSON.stringify(text.slice(at, at + 20).trimEnd())}?`);
    at = tokenPattern.lastIndex;
    const { number, variable, atom, quote, sign } = match.groups ?? {};
    if (number !== undefined) tokens.push({ kind: "number", text: number });
    else if (variable !== undefined) tokens.push({ kind: "variable", text: variable });
    else if (atom !== undefined) tokens.push({ kind: "atom", text: atom });
    else if (sign !== undefined) tokens.push({ kind: "sign", text: sign });
    else if (quote !== undefined) {
      const end = closingQuote(text, at, quote);
      tokens.push({ kind: quote === "'" ? "atom" : "string", text: unescaped(text.slice(at, end)) });
      at = end + 1;
    }
  }
  return tokens;
}

function closingQuote(text: string, from: number, quote: string): number {
  for (let at = from; at < text.length; at += text[at] === "\\" ? 2 : 1) if (text[at] === quote) return at;
  throw new Unfinished("a text is not closed");
}

/** Erlang's escape sequences. */
const escapePattern = /\\(?:x\{([\da-fA-F]+)\}|x([\da-fA-F]{2})|([0-7]{1,3})|(.))/gsu;
const escapedLetters = new Map(
  Object.entries({ b: "\b", d: "\x7f", e: "\x1b", f: "\f", n: "\n", r: "\r", s: " ", t: "\t", v: "\v" }),
);

function unescaped(text: string): string {
  return text.replaceAll(escapePattern, (sequence, long?: string, short?: string, octal?: string, letter?: string) => {
    if (letter !== undefined) return escapedLetters.get(letter) ?? letter;
    const code = octal === undefined ? Number.parseInt(long ?? short ?? "", 16) : Number.parseInt(octal, 8);
    if (code > 0x10_ff_ff) throw new SyntaxFault(`${sequence} is no character`);
    return String.fromCodePoint(code);
  });
}

/** @throws Unfinished, SyntaxFault. Several statements of one text are carried out in order. */
export function parseStatements(text: string): Statement[] {
  // The end of the last line does not count.
  if (text.length - (text.endsWith("\n") ? 1 : 0) > maxStatementLength)
    throw new SyntaxFault(`a statement has at most ${maxStatementLength} characters`);
  if (text.split("\n", maxStatementLines + 2).length > maxStatementLines + 1)
    throw new SyntaxFault(`a statement has at most ${maxStatementLines} lines`);
  const parser = new Parser(tokensOf(text));
  const statements: Statement[] = [];
  while (!parser.isAtEnd) statements.push(parser.statement());
  return statements;
}

class Parser {
  readonly #tokens: readonly ShellToken[];
  #at = 0;
  #depth = 0;

  constructor(tokens: readonly ShellToken[]) {
    this.#tokens = tokens;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#tokens.length;
  }

  statement(): Statement {
    const [first, second] = this.#tokens.slice(this.#at, this.#at + 2);
    const isBinding = first?.kind === "variable" && second?.kind === "sign" && second.text === "=";
    if (isBinding) this.#at += 2;
    const expression = this.#expression();
    this.#need(".");
    return { variable: isBinding ? first.text : undefined, expression };
  }

  #next(): ShellToken {
    const token = this.#tokens[this.#at];
    if (token === undefined) throw new Unfinished("a statement ends with a dot");
    this.#at += 1;
    return token;
  }

  #is(sign: string): boolean {
    const token = this.#tokens[this.#at];
    if (token?.kind !== "sign" || token.text !== sign) return false;
    this.#at += 1;
    return true;
  }

  #need(sign: string): void {
    if (this.#is(sign)) return;
    throw new SyntaxFault(`${JSON.stringify(sign)} is missing before ${JSON.stringify(this.#next().text)}`);
  }

  #expression(): ShellExpression {
    // A call, and the innermost term, each add a level to those of a value.
    if (this.#depth >= maxDepth + 2) throw new SyntaxFault(`a term has at most ${maxDepth} levels`);
    this.#depth += 1;
    const expression = this.#term();
    this.#depth -= 1;
    return expression;
  }

  #term(): ShellExpression {
    const { kind, text } = this.#next();
    switch (kind) {
      case "number":
        return { kind: "term", term: numberTerm(numberOf(text)) };
      case "string":
        return { kind: "term", term: binaryTerm(text) };
      case "variable":
        return { kind: "variable", name: text };
      case "atom":
        return this.#afterAtom(text);
      case "sign":
        return this.#afterSign(text);
    }
  }

  #afterAtom(name: string): ShellExpression {
    if (this.#is("(")) return { kind: "call", module: "", name, args: this.#list(")") };
    if (!this.#is(":")) return { kind: "term", term: atomTerm(name) };
    const called = this.#next();
    if (called.kind !== "atom") throw new SyntaxFault(`${called.text} is no function of ${name}`);
    this.#need("(");
    return { kind: "call", module: name, name: called.text, args: this.#list(")") };
  }

  #afterSign(sign: string): ShellExpression {
    if (sign === "{") return { kind: "tuple", items: this.#list("}") };
    if (sign === "[") return { kind: "list", items: this.#list("]") };
    if (sign === "#{") return { kind: "map", entries: this.#entries() };
    if (sign !== "<<") throw new SyntaxFault(`nothing begins with ${JSON.stringify(sign)}`);
    if (this.#is(">>")) return { kind: "term", term: binaryTerm("") };
    const token = this.#next();
    if (token.kind !== "string") throw new SyntaxFault(`a binary is written <<"text">>`);
    this.#need(">>");
    return { kind: "term", term: binaryTerm(token.text) };
  }

  #list(end: string): ShellExpression[] {
    const items: ShellExpression[] = [];
    if (this.#is(end)) return items;
    do items.push(this.#expression());
    while (this.#is(","));
    this.#need(end);
    return items;
  }

  #entries(): (readonly [ShellExpression, ShellExpression])[] {
    const entries: (readonly [ShellExpression, ShellExpression])[] = [];
    if (this.#is("}")) return entries;
    do {
      const key = this.#expression();
      this.#need("=>");
      entries.push([key, this.#expression()]);
    } while (this.#is(","));
    this.#need("}");
    return entries;
  }
}

function numberOf(text: string): number | bigint {
  if (!/[.e]/i.test(text) && !Number.isSafeInteger(Number(text))) return BigInt(text);
  try {
    return exactNumber(text);
  } catch (error) {
    throw new SyntaxFault((error as Error).message);
  }
}
