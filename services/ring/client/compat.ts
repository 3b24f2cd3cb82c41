/** Corrects the replies that nodes of earlier releases give to own commands. */
import { commandsAwaitFinalize, type RingReply } from "#protocol/ring/ring-messages";
import type { RingCommand, RingResult } from "./ring-requests.ts";

/** A coordinator of an earlier release takes an own command for a ping, so its success is a refusal. */
export function ofOwnCommand({ own }: Pick<RingCommand, "own">, result: RingResult): RingResult {
  if (own === undefined || result?.replies.some(({ body }) => body.kind === "ok") !== true) return result;
  return { ...result, end: "INVALID_ARGUMENT", message: commandsAwaitFinalize, replies: [], missing: [] };
}

/**
 * Returns the results, without any stamps if a node of 0.6.0 has reported none. Otherwise a rolling upgrade would put
 * the node first that has just restarted, and has missed the most writes.
 */
export function comparableResults(replies: readonly RingReply[]): RingReply[] {
  const results = replies.flatMap(({ body, ...place }) => (body.kind === "result" ? { ...place, body } : []));
  if (results.every(({ body }) => body.stamp !== undefined)) return results;
  return results.map((one) => ({ ...one, body: { ...one.body, stamp: null } }));
}
