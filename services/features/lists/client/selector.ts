/** Validates a user's selector, and converts it to the range of stored keys that lists and watches send to the leader. */
import { compareKeys, keyAfter } from "#protocol/operations/key-order";
import type { Selector } from "../../../types/public-types.ts";
import { firstUserKey, isEscapedKey, storedKey } from "#protocol/operations/stored-key";
import { checkKey, formatArgument, invalid } from "../../../rpc/arguments.ts";
import { givenNames } from "../../../rpc/shared-options.ts";

/** The stored keys that begin with `prefix`, from `start` (inclusive) to `end` (exclusive). An empty string means no bound. */
export interface Range {
  readonly prefix: string;
  readonly start: string;
  readonly end: string;
}

/** @throws QuorateError INVALID_ARGUMENT */
export function rangeOf(selector: Selector = {}): Range {
  // Accept only plain objects. A promise or an empty array has no fields, so it would be taken for `{}` and select all keys.
  if (Object.prototype.toString.call(selector) !== "[object Object]")
    throw invalid(`the selector must be an object, not ${formatArgument(selector)}`);
  const {
    key,
    prefix = "",
    start = "",
    end = "",
  } = selector as Partial<Record<"key" | "prefix" | "start" | "end", string>>;
  const names = givenNames(selector);
  const isOne =
    (names.length === 1 && (names[0] === "key" || names[0] === "prefix")) ||
    names.every((name) => ["start", "end"].includes(name));
  if (!isOne)
    throw invalid(
      `a selector is { key }, { prefix } or { start, end }, not ${formatArgument(names.join(", "))}; options are the second argument`,
    );
  if (names.length === 0 && ("key" in selector || "prefix" in selector))
    throw invalid('the key or prefix of the selector is missing; { prefix: "" } selects all keys');
  if (key !== undefined) checkKey(key);
  for (const text of [prefix, start, end]) if (text !== "") checkKey(text);
  if (end !== "" && compareKeys(start, end) > 0)
    throw invalid(`the range is reversed: it begins at ${formatArgument(start)} and ends at ${formatArgument(end)}`);
  if (key !== undefined) return { prefix: storedKey(key), start: "", end: keyAfter(storedKey(key)) };
  return { prefix: storedKey(prefix), start: storedKey(start), end: storedKey(end) };
}

/**
 * Returns the `start` to send in a request. If a request has no `start`, the leader omits escaped keys (protocol/operations/stored-key.ts). So a range that may contain such keys always gets an explicit `start`.
 */
export function startOf({ prefix, start }: Range): string {
  return start === "" && (prefix === "" || isEscapedKey(prefix)) ? firstUserKey : start;
}
