/** Reads and validates the JSON document of `quorate kv commit`. The client validates keys, versions and sizes. */
import { toCodedError, UsageError } from "#common/coded-error";
import { descriptorOf } from "#common/input/input-files";
import { formatFault, jsonFaultIn } from "#common/input/json-text";
import { decodeText } from "#common/input/lines";
import { maxDepth } from "#gateway/limits";
import { commitSchema, type Schema } from "#gateway/schema";
import { validate } from "#gateway/validate";
import { type CommitParts, commitParts, type JsonCommit } from "#gateway/writes";
import { formatArgument } from "#services/rpc/arguments";
import { itemsOf, LongJson, parseLazily, withFields } from "#services/transfer/long-json";
import { writable } from "#services/transfer/long-json-encoder";
import type { Warn } from "#services/transfer/tagged-json";
import type { Terminal } from "../terminal/output.ts";
import type { NatsFlags } from "./target.ts";
import { nameOfInput, readWhole } from "./value-input.ts";

export const commitExample =
  '{"checks":[{"key":"alice","version":null}],"writes":[{"key":"alice","value":70},{"key":"bob","delete":true}]}';

const usage = `kv commit reads its checks and writes as JSON from a pipe or a file, such as ${commitExample}`;

/**
 * @param path a file, or `-`.
 * @throws UsageError, or QuorateError INVALID_ARGUMENT for a number that would be rounded.
 */
export function readCommitInput(path: string, flags: NatsFlags, terminal: Terminal): CommitParts {
  if (descriptorOf(path, 0) === 0 && terminal.stdin === "terminal")
    throw new UsageError(`standard input is a terminal: ${usage}`);
  const warnings = new Set<string>();
  const parts = parseCommitInput(readWhole(path, flags, terminal), nameOfInput(path), (text) => warnings.add(text));
  for (const text of warnings) terminal.err(`warning: ${text}\n`);
  return parts;
}

/** @throws the errors of `readCommitInput`. */
export function parseCommitInput(
  bytes: Uint8Array,
  name = "standard input",
  warn: Warn = () => undefined,
): CommitParts {
  const text = asUsage(() => decodeText(name, bytes));
  if (text.trim() === "") throw new UsageError(`${name} is empty: ${usage}`);
  const parsed = parse(name, text);
  return asUsage(() => {
    const commit = expanded(commitSchema, parsed, "");
    validate(commitSchema, commit, "", "the commit");
    const { checks, writes } = commitParts(commit as JsonCommit, warn);
    return {
      checks,
      writes: writes.map((write) => (write.isDelete ? write : { ...write, value: writable(write.value) })),
    };
  });
}

/** Parses a long commit as far as its schema reaches, which leaves out the values. It stops at the first bad item. */
function expanded({ type, items, properties = {} }: Schema, json: unknown, path: string): unknown {
  if (!(json instanceof LongJson) || type === undefined) return json;
  const fields = withFields(json);
  if (fields !== json)
    return Object.fromEntries(
      Object.entries(fields as object).map(([name, field]) => [name, expanded(properties[name] ?? {}, field, name)]),
    );
  // The schema refuses any array in this place, so the items do not matter.
  if (items === undefined) return [];
  return Array.from(itemsOf(json), (part, index) => {
    const item = expanded(items, part, `${path}[${index}]`);
    validate(items, item, `${path}[${index}]`);
    return item;
  });
}

function asUsage<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new UsageError(toCodedError(error).message);
  }
}

function parse(name: string, text: string): unknown {
  try {
    const commit = parseLazily(text);
    if (commit === undefined) throw new UsageError(`${name} is not JSON${formatFault(jsonFaultIn(text))}`);
    checkUniqueFields(text);
    return commit;
  } catch (error) {
    // Millions of escape sequences in one string overflow the stack of a regular expression, as deep nesting does that
    // of a reviver.
    throw error instanceof RangeError
      ? new UsageError("a value of the commit is too long or nested too deeply")
      : error;
  }
}

/**
 * `JSON.parse` keeps only the last of two fields with one name, which would silently drop checks or writes.
 * @param text valid JSON.
 */
function checkUniqueFields(text: string): void {
  const openObjects: Set<string>[] = [];
  for (const [token, name, colon] of text.matchAll(/("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g)) {
    if (openObjects.length > maxDepth) throw new UsageError("a value of the commit is nested too deeply");
    if (token === "{") openObjects.push(new Set());
    else if (token === "}") openObjects.pop();
    else if (name !== undefined && colon !== undefined) {
      const field = JSON.parse(name) as string;
      const seen = openObjects.at(-1);
      if (seen?.has(field) === true)
        throw new UsageError(`an object in the commit has the field ${formatArgument(field)} twice`);
      seen?.add(field);
    }
  }
}
