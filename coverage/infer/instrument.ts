/**
 * Rewrites a function so that it reports the operands of its comparisons, as coverage-guided fuzzers do. The rewritten copy gets the
 * variables of the original's closure from V8's inspector, so the user's files need no loader hook.
 */
import { Session } from "node:inspector";
import { endsExpression, tokenize, type Token } from "./tokens.ts";

/** The callbacks of an instrumented function. `site` is the source text of the expression that reports. */
export interface Hooks {
  compare(
    site: string,
    operator: string,
    left: unknown,
    right: unknown,
    run: (a: unknown, b: unknown) => boolean,
  ): boolean;
  /** Reports a value that is tested for truthiness. `isArm` is true if the result of the whole expression may depend on it alone. */
  test(site: string, value: unknown, isArm: boolean, isComparison: boolean): unknown;
  /** Calls `receiver[method]`, or `receiver` itself if `method` is null. */
  call(site: string, receiver: unknown, method: string | null, isOptional: boolean, args: unknown[]): unknown;
  index(site: string, receiver: unknown, isOptional: boolean, key: unknown): unknown;
  /** The value of the most recent `switch`. */
  subject: unknown;
}

type AnyFunction = (...args: unknown[]) => unknown;

const hooksName = "$quorate";
const maxSourceLength = 6000;
const assignment = /^(?!(?:[=!<>]|[=!]=)=$).*=$/;
const separator = /^(,|;|\?|:|=>|\.\.\.|\?\?|return|case|throw|else|do|const|let|var|yield)$/;
const header = /^(if|while|switch|for|catch)$/;
const comparison = /^([=!]==?|[<>]=?|in|instanceof)$/;
const isLogical = ({ text }: Token): boolean => text === "&&" || text === "||";
const isKeyword = (token: Token | undefined, pattern: RegExp): boolean =>
  token !== undefined && token.kind !== "literal" && pattern.test(token.text);

class Rewriter {
  /** The operands of `&&` and `||` in the source. */
  readonly arms = new Set<string>();
  readonly #source: string;

  constructor(source: string) {
    this.#source = source;
  }

  /** Rewrites the statements or list elements between two brackets. */
  sequence(tokens: readonly Token[], isTest = false): string {
    let code = "";
    let from = 0;
    const flush = (to: number): void => {
      const [part, before, after] = [tokens.slice(from, to), tokens[from - 1], tokens[to]];
      if (part.length === 0) return;
      const isTarget = after?.text === "=>" || isKeyword(after, assignment);
      const made = isTarget ? this.#raw(part) : this.#logical(part, after === undefined ? isTest : after.text === "?");
      const label = `${hooksName}.compare(${this.#site(part)}, "===", ${hooksName}.subject, $case, (a, b) => a === b)`;
      code +=
        this.#gap(before, part[0]) + (isKeyword(before, /^case$/) ? `(($case) => (${label}, $case))(${made})` : made);
    };
    for (let at = 0; at < tokens.length; at += 1) {
      const [previous, token, next] = [tokens[at - 1], tokens[at] as Token, tokens[at + 1]];
      const isHeader = isKeyword(token, header) && next?.text === "(";
      if (isHeader || isKeyword(token, separator) || isKeyword(token, assignment)) {
        flush(at);
        code += this.#gap(previous, token) + token.text;
        if (isHeader) code += this.#header(token.text, next);
        at += Number(isHeader);
        from = at + 1;
      } else if (token.kind === "word" && endsExpression(previous) && !comparison.test(token.text)) {
        // Two adjacent operands belong to different statements, as in code without semicolons.
        flush(at);
        from = at;
      }
    }
    flush(tokens.length);
    return code;
  }

  #header(keyword: string, group: Token): string {
    if (keyword === "switch") return `(${hooksName}.subject = ${this.sequence(group.inner)})`;
    return keyword === "if" ? `(${this.sequence(group.inner, true)})` : this.#raw([group]);
  }

  #logical(tokens: readonly Token[], isTest: boolean): string {
    const parts = splitAt(tokens, isLogical);
    if (parts.length === 1 && !isTest) return this.#comparison(tokens);
    const last = parts.at(-1) ?? [];
    // In `items || []`, the operator supplies a default value and is not a condition.
    const isDefault = last.length === 1 && (last[0]?.kind === "literal" || /^[[{]$/.test(last[0]?.text ?? ""));
    const operands = parts.map((part) => {
      const code = this.#comparison(part);
      if (part.length === 1 && part[0]?.inner.some(isLogical) === true) return code;
      if (parts.length > 1 && !isDefault) this.arms.add(JSON.parse(this.#site(part)) as string);
      const isComparison = part.some((token) => isKeyword(token, comparison) || token.text === "!");
      return `${hooksName}.test(${this.#site(part)}, ${code}, ${!isDefault}, ${isComparison})`;
    });
    const operators = tokens.filter(isLogical);
    return operands.map((code, at) => `${code} ${operators[at]?.text ?? ""}`).join(" ");
  }

  #comparison(tokens: readonly Token[]): string {
    const [found, ...others] = tokens.filter((token) => isKeyword(token, comparison) || isKeyword(token, /^[&|^]$/));
    if (found === undefined || others.length > 0 || !comparison.test(found.text)) return this.#arithmetic(tokens);
    const operands = splitAt(tokens, (token) => token === found).map((part) => this.#arithmetic(part));
    return `${hooksName}.compare(${this.#site(tokens)}, "${found.text}", ${operands.join(", ")}, (a, b) => a ${found.text} b)`;
  }

  #arithmetic(tokens: readonly Token[]): string {
    if (tokens.some((token) => isKeyword(token, /^(\+\+|--|new|delete|function|async|import)$/)))
      return this.#plain(tokens);
    const isOperator = (token: Token): boolean => !endsExpression(token) && !token.text.endsWith(".");
    const operators = tokens.filter(isOperator);
    const operands = splitAt(tokens, isOperator).map((part, at) =>
      operators[at - 1]?.text === "!" && part.length > 0
        ? `${hooksName}.test(${this.#site(part)}, ${this.#chain(part)}, false, false)`
        : this.#chain(part),
    );
    return operands.map((code, at) => `${code} ${operators[at]?.text ?? ""}`).join(" ");
  }

  /** Rewrites a chain of property accesses and calls, such as `event.text?.trim().split(":")[1]`. */
  #chain(tokens: readonly Token[]): string {
    const isChain = tokens.every(
      ({ text }, at) => at === 0 || /^([([.]|\?\.)$/.test(text) || tokens[at - 1]?.text.endsWith("."),
    );
    if (!isChain || tokens[0]?.text === "{") return this.#plain(tokens);
    let code = this.#plain(tokens.slice(0, 1));
    let isOptional = false;
    for (let at = 1; at < tokens.length; at += 1) {
      const [token, next] = [tokens[at] as Token, tokens[at + 1]];
      isOptional ||= token.text === "?.";
      if (token.kind === "operator") continue;
      const isMethod = token.kind !== "group" && next?.text === "(";
      at += Number(isMethod);
      const start = `${this.#site(tokens.slice(0, at + 1))}, ${code}`;
      const inner = this.sequence((tokens[at] as Token).inner);
      if (isMethod || token.text === "(")
        code = `${hooksName}.call(${start}, ${isMethod ? `"${token.text}"` : null}, ${isOptional}, [${inner}])`;
      else if (token.text === "[") code = `${hooksName}.index(${start}, ${isOptional}, ${inner})`;
      else code += `${isOptional ? "?." : "."}${token.text}`;
    }
    return code;
  }

  /** Copies tokens unchanged, except for the code inside their brackets. */
  #plain(tokens: readonly Token[]): string {
    const codeOf = ({ kind, text, inner, end }: Token): string =>
      kind === "group" ? `${text}${this.sequence(inner)}${this.#source.charAt(end - 1)}` : text;
    return tokens.map((token, at) => this.#gap(tokens[at - 1], token) + codeOf(token)).join("");
  }

  /** Keeps line breaks, because they can end a statement. */
  #gap(before: Token | undefined, token: Token | undefined): string {
    return before !== undefined && this.#source.slice(before.end, token?.start).includes("\n") ? "\n" : " ";
  }

  #raw(tokens: readonly Token[]): string {
    return this.#source.slice(tokens[0]?.start, tokens.at(-1)?.end);
  }

  /** Returns an expression's text as a string literal, without the prefixes that Vite adds to imported names. */
  #site(tokens: readonly Token[]): string {
    const text = this.#raw(tokens).replaceAll(/\(0,\s*__vi\w+\.([\w$]+)\)|__vi\w+__\./g, "$1");
    return JSON.stringify(text.replaceAll(/\s+/g, " "));
  }
}

function splitAt(tokens: readonly Token[], isBoundary: (token: Token) => boolean): Token[][] {
  const parts: Token[][] = [[]];
  for (const token of tokens) {
    if (isBoundary(token)) parts.push([]);
    else parts.at(-1)?.push(token);
  }
  return parts;
}

/** Returns an instrumented copy of a function with its arms, or null if the function is native, very long, or cannot be rewritten. */
export function instrument(original: AnyFunction, hooks: Hooks): { run: AnyFunction; arms: readonly string[] } | null {
  const source = Function.prototype.toString.call(original);
  if (source.length > maxSourceLength || /^class\b|^async\b|\[native code\]|\bsuper\b|\$quorate/.test(source))
    return null;
  try {
    const tokens = tokenize(source);
    const rewriter = new Rewriter(source);
    const isMethod = tokens[0]?.text !== "function" && !tokens.some(({ text }) => text === "=>");
    const code = isMethod ? `function ${rewriter.sequence(tokens.slice(-2))}` : rewriter.sequence(tokens);
    const variables = closureOf(original, new Set(source.match(/[\p{ID_Continue}$]+/gu)));
    // oxlint-disable-next-line typescript/no-implied-eval -- the code is the user's own function, which this process runs anyway
    const make = new Function(hooksName, ...variables.keys(), `"use strict"; return (${code});`) as AnyFunction;
    return { run: make(hooks, ...variables.values()) as AnyFunction, arms: [...rewriter.arms] };
  } catch {
    return null;
  }
}

/** Reads the variables with the given names from a function's closure. An in-thread inspector session replies synchronously. */
function closureOf(original: AnyFunction, names: ReadonlySet<string>): Map<string, unknown> {
  const exchange = {
    original,
    scopes: [] as { readonly description: string; readonly object: Record<string, unknown> }[],
  };
  const session = new Session();
  session.connect();
  Reflect.set(globalThis, hooksName, exchange);
  session.post("Runtime.evaluate", { expression: `${hooksName}.original` }, (_, evaluated) => {
    session.post(
      "Runtime.getProperties",
      { objectId: evaluated?.result.objectId ?? "", ownProperties: true },
      (__, found) => {
        const objectId = found?.internalProperties?.find(({ name }) => name === "[[Scopes]]")?.value?.objectId ?? "";
        const functionDeclaration = `function () { ${hooksName}.scopes = [].slice.call(this); }`;
        session.post("Runtime.callFunctionOn", { objectId, functionDeclaration });
      },
    );
  });
  Reflect.deleteProperty(globalThis, hooksName);
  session.disconnect();
  const variables = new Map<string, unknown>();
  for (const { description, object } of exchange.scopes.toReversed())
    for (const name of description === "Global" ? [] : names)
      if (Object.hasOwn(object, name)) variables.set(name, object[name]);
  return variables;
}
