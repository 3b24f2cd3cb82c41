/** Reads and validates the JSON document of `quorate kv commit`. The client validates keys, versions and sizes. */
import { isatty } from "node:tty";
import { isStdinDrained, parseJson, readInput } from "#api/wiring/input-files";
import { formatArgument } from "#services/rpc/arguments";
import { describeError, UsageError } from "../output.ts";
import { parseValue } from "../value-text.ts";

export interface CommitInput {
  /** A check without a version requires an absent key. */
  readonly checks: readonly { readonly key: string; readonly version: string | undefined }[];
  readonly writes: readonly InputWrite[];
}

type InputWrite =
  | { readonly key: string; readonly isDelete: true }
  | { readonly key: string; readonly isDelete: false; readonly value: unknown; readonly ttlMs: number | undefined };

export const commitExample =
  '{"checks":[{"key":"alice","version":null}],"writes":[{"key":"alice","value":70},{"key":"bob","delete":true}]}';

const usage = `kv commit reads its checks and writes as JSON from a pipe or a file, such as ${commitExample}`;

/** Twice the largest commit that a node can accept, which leaves room for white space and UTF-16. */
const maxInputBytes = 16 * 2 ** 20;

/** @throws UsageError, or QuorateError INVALID_ARGUMENT for a number that would be rounded. */
export function readCommitInput(): CommitInput {
  if (isStdinDrained()) throw new UsageError("kv commit reads the commit from standard input, so --config cannot");
  if (isatty(0)) throw new UsageError(`standard input is a terminal: ${usage}`);
  return parseCommitInput(readStdin());
}

/** @throws the errors of `readCommitInput`. */
export function parseCommitInput(bytes: Uint8Array): CommitInput {
  const text = decode(bytes);
  if (text.trim() === "") throw new UsageError(`standard input is empty: ${usage}`);
  const { checks = [], writes = [] } = fieldsOf("the commit", parse(text), ["checks", "writes"]);
  return {
    checks: arrayOf("checks", checks).map((check, index) => checkOf(`checks[${index}]`, check)),
    writes: arrayOf("writes", writes).map((write, index) => writeOf(`writes[${index}]`, write)),
  };
}

function readStdin(): Uint8Array {
  try {
    return readInput("-", maxInputBytes);
  } catch (error) {
    throw new UsageError(`standard input cannot be read: ${(error as Error).message}`);
  }
}

/** Decoding is strict, because a replacement character would change a key or a value. */
function decode(bytes: Uint8Array): string {
  const mark = Buffer.from(bytes.subarray(0, 2)).toString("hex");
  // JSON begins with an ASCII character, so a zero byte identifies UTF-16 without a byte order mark.
  const encoding = /^(?:fffe|..00)$/.test(mark) ? "utf-16le" : /^(?:feff|00..)$/.test(mark) ? "utf-16be" : "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new UsageError(`standard input is not valid ${encoding.toUpperCase()}: save the commit as UTF-8`);
  }
}

function parse(text: string): unknown {
  try {
    parseJson("standard input", text);
  } catch (error) {
    throw new UsageError(describeError(error).message);
  }
  try {
    checkUniqueFields(text);
    return parseValue(text);
  } catch (error) {
    // Millions of escape sequences in one string overflow the stack of a regular expression, as deep nesting does that of a reviver.
    throw error instanceof RangeError
      ? new UsageError("a value of the commit is too long or nested too deeply")
      : error;
  }
}

/** `JSON.parse` keeps only the last of two fields with one name, which would silently drop checks or writes. @param text valid JSON. */
function checkUniqueFields(text: string): void {
  const openObjects: Set<string>[] = [];
  for (const [token, name, colon] of text.matchAll(/("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g)) {
    if (token === "{") openObjects.push(new Set());
    else if (token === "}") openObjects.pop();
    else if (name !== undefined && colon !== undefined) {
      const [field, seen] = [JSON.parse(name) as string, openObjects.at(-1)];
      if (seen?.has(field) === true)
        throw new UsageError(`an object in the commit has the field ${formatArgument(field)} twice`);
      seen?.add(field);
    }
  }
}

function checkOf(place: string, check: unknown): CommitInput["checks"][number] {
  const { key, version } = fieldsOf(place, check, ["key", "version"]);
  if (version !== null && typeof version !== "string")
    throw new UsageError(`${place} needs a "version": a string in double quotes, or null if the key must not exist`);
  return { key: keyOf(place, key), version: version ?? undefined };
}

function writeOf(place: string, write: unknown): InputWrite {
  const { key, value, ttlMs, delete: isDelete = false } = fieldsOf(place, write, ["key", "value", "ttlMs", "delete"]);
  if (isDelete === true && value === undefined && ttlMs === undefined) return { key: keyOf(place, key), isDelete };
  if (isDelete !== false || value === undefined)
    throw new UsageError(`${place} needs either a "value", which may have a "ttlMs", or "delete": true`);
  if (ttlMs !== undefined && typeof ttlMs !== "number")
    throw new UsageError(`"ttlMs" of ${place} takes a number of milliseconds`);
  return { key: keyOf(place, key), isDelete, value, ttlMs };
}

function keyOf(place: string, key: unknown): string {
  if (typeof key !== "string") throw new UsageError(`${place} needs a "key" that is a string`);
  return key;
}

function arrayOf(field: string, value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new UsageError(`"${field}" must be an array`);
  return value;
}

function fieldsOf<F extends string>(place: string, value: unknown, known: readonly F[]): Partial<Record<F, unknown>> {
  const fields = known.map((name) => `"${name}"`).join(", ");
  if (typeof value !== "object" || value === null || Array.isArray(value))
    throw new UsageError(`${place} must be an object; its fields are ${fields}`);
  const unknown = Object.keys(value).find((name) => !known.includes(name as F));
  if (unknown !== undefined)
    throw new UsageError(`${place} has the unknown field ${formatArgument(unknown)}; its fields are ${fields}`);
  return value;
}
