/** Computes the terms under which an actor is indexed (A11). The commit of its record writes a key for each. */
import type { AnyMachineSnapshot } from "xstate";
import { QuorateError } from "#common/errors";
import { formatArgument, invalid } from "#services/rpc/arguments";
import type { Code } from "./code.ts";
import { checkedVerdict, describeActor, MissingIndexError, textOf } from "../errors.ts";
import type { Address } from "../storage/keys.ts";
import type { ActorRecord } from "../storage/actor-record.ts";
import { withStepTime } from "./step-time.ts";

/** With this many terms, all its jobs and a full history, one commit can still delete an actor. */
const maxTerms = 64;
const maxTermBytes = 256;

/** @throws QuorateError INVALID_ARGUMENT */
export function checkTerm(term: unknown, what = "a term of the index"): asserts term is string {
  if (typeof term !== "string" || term === "" || Buffer.byteLength(term) > maxTermBytes)
    throw invalid(`${what} must be a string of 1 to ${maxTermBytes} bytes of UTF-8, not ${formatArgument(term)}`);
}

/**
 * Gives a root the terms of its snapshot. The record must still have its stored `version`.
 * @throws QuorateError STEP_FAILED if `index` throws; INVALID_ARGUMENT for its result; ACTOR_MISMATCH if it is missing.
 */
export function updateTerms(code: Code, address: Address, record: ActorRecord, snapshot: AnyMachineSnapshot): void {
  const { index, version } = code;
  if (index === undefined) {
    if (record.terms === undefined) return;
    // Only an emptied index can be given up, so that a forgotten option does not pass for that decision.
    if (record.terms.length > 0 || record.version >= version) throw new MissingIndexError(address, record);
    delete record.terms;
  }
  if (record.version < version) delete record.revision;
  const terms = termsOf(code, address, record, snapshot);
  if (terms !== undefined && !sameTerms(terms, record.terms)) record.terms = terms;
}

export function sameTerms(a: readonly string[] | undefined, b: readonly string[] | undefined): boolean {
  return a?.length === b?.length && a?.every((term, at) => term === b?.[at]) !== false;
}

/**
 * Returns the terms of a snapshot, or undefined for a child and without the option `index`.
 * @throws QuorateError STEP_FAILED if `index` throws; INVALID_ARGUMENT for its result.
 */
export function termsOf(
  { index }: Pick<Code, "index">,
  address: Address,
  record: ActorRecord,
  snapshot: AnyMachineSnapshot,
): string[] | undefined {
  if (index === undefined || record.src.length > 0) return undefined;
  return checkedTerms(address, () => withStepTime(record.at, () => index(snapshot)));
}

function checkedTerms(address: Address, compute: () => unknown): string[] {
  const what = `the index of ${describeActor(address)}`;
  let result: unknown;
  try {
    result = compute();
  } catch (cause) {
    throw new QuorateError("STEP_FAILED", `${what} has thrown, so nothing was stored: ${textOf(cause)}`, { cause });
  }
  checkedVerdict(what, result);
  if (!Array.isArray(result)) throw invalid(`${what} must be an array of strings, not ${formatArgument(result)}`);
  const terms = [...new Set(result as string[])];
  if (terms.length > maxTerms) throw invalid(`${what} has ${terms.length} terms, and the limit is ${maxTerms}`);
  for (const term of terms) checkTerm(term, `each term in ${what}`);
  return terms.sort();
}
