/** Calls that take a function and options accept them in both orders. */
import { invalid } from "./arguments.ts";

/** @param usage the message if there is no function. @throws QuorateError INVALID_ARGUMENT */
export function inEitherOrder<Work, Options>(
  [first, second]: readonly unknown[],
  usage: string,
): [work: Work, options: Options | undefined] {
  const [work, options] = typeof first === "function" ? [first, second] : [second, first];
  if (typeof work !== "function") throw invalid(usage);
  return [work as Work, options as Options | undefined];
}
