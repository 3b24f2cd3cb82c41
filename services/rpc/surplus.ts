/** Refuses arguments after the last one of a call, because an ignored `guard`, `once` or `ttlMs` changes what the call does. */
import type { QuorateError } from "#common/errors";
import { invalid } from "./arguments.ts";

/** Whether these are the element, the index and the array that `map` and `forEach` pass to their callback. */
export function isMapped([element, index, array]: readonly unknown[]): boolean {
  return Array.isArray(array) && Number.isInteger(index) && array[index as number] === element;
}

/**
 * Returns the error for a call with too many arguments, or null.
 * @param parameters are the names of the call's parameters.
 */
export function surplusIn(call: string, parameters: readonly string[], args: readonly unknown[]): QuorateError | null {
  if (args.length <= parameters.length) return null;
  if (args.slice(parameters.length).every((argument) => argument === undefined)) return null;
  // `Array.from(keys, tx.get)` passes only the index. After a name, a number alone could be meant as a count or a time.
  const isIndex = parameters[0] === "key" && Number.isInteger(args[1]) && args[2] === undefined;
  if (parameters.length === 1 && (isIndex || isMapped(args))) return null;
  const remedy = parameters.includes("options")
    ? "pass all options in one object"
    : "remove them, or pass options to the call that waits, such as acquire(), add(), commit() or list()";
  return invalid(`${call}(${parameters.join(", ")}) has too many arguments: ${remedy}`);
}

/** @throws QuorateError INVALID_ARGUMENT */
export function refuseSurplus(call: string, parameters: readonly string[], args: readonly unknown[]): void {
  const error = surplusIn(call, parameters, args);
  if (error !== null) throw error;
}
