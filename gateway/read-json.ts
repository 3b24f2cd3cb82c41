/** Parses a request so that nothing in it is changed or dropped, in time and memory that are linear in its size. */
import { formatFault, jsonFaultIn } from "#common/input/json-text";
import { formatArgument, invalid } from "#services/rpc/arguments";
import { exactNumber } from "#services/rpc/values/value-text";
import { maxDepth, maxNumberLength } from "./limits.ts";

const decoder = new TextDecoder("utf-8", { fatal: true });
/** Locating a fault is slow, so an error has a line and a column only for a text up to this length. */
const maxLocatedLength = 16 * 1024;
/** A literal of this length without an exponent has at most 15 digits, which a number holds exactly. */
const maxSafeLength = 15;
const numberLiteral = /-?\d[\d.eE+-]*/y;

/**
 * Every integer of ±2^53 or beyond becomes a bigint, also a round one, so that ids and nanoseconds have one type.
 * @param what names the text in an error.
 * @throws QuorateError INVALID_ARGUMENT for malformed JSON, deep nesting, a repeated field, or a number that would be
 *   rounded.
 */
export function readJson(bytes: Uint8Array, what = "the request"): unknown {
  const text = decode(bytes);
  const { repeated, longNumbers } = scan(text);
  const parsed = parse(text, what);
  // `JSON.parse` keeps only the last of two fields with one name, which could drop a guard or a check.
  if (repeated !== undefined) throw invalid(`an object in the request has the field ${formatArgument(repeated)} twice`);
  const bigints = longNumbers.filter(
    ({ literal }) => !Number.isSafeInteger(exactNumber(literal)) && /^-?\d+$/.test(literal),
  );
  return bigints.length === 0 ? parsed : withBigints(text, parsed, bigints);
}

function decode(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch {
    throw invalid("the request is not JSON: it is not valid UTF-8");
  }
}

function parse(text: string, what: string): unknown {
  if (text === "") throw invalid('the request is empty: send a JSON object, such as {"ensemble":"demo","key":"a"}');
  try {
    return JSON.parse(text);
  } catch {
    throw invalid(`${what} is not JSON${text.length > maxLocatedLength ? "" : formatFault(jsonFaultIn(text))}`);
  }
}

interface Literal {
  readonly at: number;
  readonly literal: string;
}

/** Runs before `JSON.parse`, so the text may be malformed. Only the errors of limits are thrown here. */
function scan(text: string): { readonly repeated: string | undefined; readonly longNumbers: readonly Literal[] } {
  /** The names in each open object or array. */
  const open: (Set<string> | undefined)[] = [];
  const longNumbers: Literal[] = [];
  let repeated: string | undefined;
  let lastString = "";
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at] as string;
    if (character === '"') {
      const end = endOfString(text, at);
      lastString = text.slice(at + 1, end);
      at = end;
    } else if (character === ":" && open.length > 0) {
      const name = unescaped(lastString);
      // Malformed text, such as a run of colons, must not have one string unescaped many times.
      if (name === undefined) break;
      const names = (open[open.length - 1] ??= new Set());
      if (names.has(name)) repeated ??= name;
      names.add(name);
      lastString = "";
    } else if (character === "{" || character === "[") {
      if (open.push(undefined) > maxDepth) throw invalid(`the request is nested deeper than ${maxDepth} levels`);
    } else if (character === "}" || character === "]") open.pop();
    else if (character === "-" || (character >= "0" && character <= "9")) {
      numberLiteral.lastIndex = at;
      const literal = numberLiteral.exec(text)?.[0] ?? character;
      if (literal.length > maxNumberLength)
        throw invalid(`a number has more than ${maxNumberLength} characters: send it as a string`);
      if (literal.length > maxSafeLength || /e/i.test(literal)) longNumbers.push({ at, literal });
      at += literal.length - 1;
    }
  }
  return { repeated, longNumbers };
}

/** Returns the index of the closing quote, or the length of the text if there is none. */
function endOfString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at !== -1; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text[at - 1 - backslashes] === "\\") backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}

/** Returns undefined for a malformed escape, which `JSON.parse` then reports. */
function unescaped(content: string): string | undefined {
  try {
    return content.includes("\\") ? (JSON.parse(`"${content}"`) as string) : content;
  } catch {
    return undefined;
  }
}

/**
 * The reviver of Node.js 20 cannot see the source of a number. So the text is parsed again with those integers in
 * quotes, and they are found where the second result has a string and the first has a number.
 */
function withBigints(text: string, parsed: unknown, bigints: readonly Literal[]): unknown {
  let quoted = "";
  let from = 0;
  for (const { at, literal } of bigints) {
    quoted += `${text.slice(from, at)}"${literal}"`;
    from = at + literal.length;
  }
  const merge = (rounded: unknown, exact: unknown): unknown => {
    if (typeof rounded === "number" && typeof exact === "string") return BigInt(exact);
    if (typeof rounded !== "object" || rounded === null) return rounded;
    const [fields, exactFields] = [rounded, exact] as [Record<string, unknown>, Record<string, unknown>];
    for (const name of Object.keys(fields)) fields[name] = merge(fields[name], exactFields[name]);
    return fields;
  };
  return merge(parsed, JSON.parse(quoted + text.slice(from)));
}
