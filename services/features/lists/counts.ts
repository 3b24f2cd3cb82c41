/** Counts the entries of a range from the index, without reading them. */
import { compareKeys, isBetween } from "#protocol/operations/key-order";
import type { CountResponse } from "#protocol/operations/list";
import { toJsonBytes } from "#protocol/operations/lock";
import { firstUserKey } from "#protocol/operations/stored-key";
import type { KeyRange } from "#protocol/ports";
import type { LeaderContext } from "../../consensus/feature-interfaces.ts";
import { type Hold, holdAll, type Operation } from "../../consensus/leader/operation.ts";
import { unavailable } from "../../consensus/leader/results.ts";
import type { KeyIndex } from "./key-index.ts";

export interface CountPorts {
  readonly leader: Pick<LeaderContext, "epoch" | "hold" | "replication" | "respondConfirmed">;
  readonly index: Pick<KeyIndex, "count">;
  /** Returns the keys that have expired and are still stored, or null if the leader cannot tell at once. */
  endedKeys(): readonly string[] | null;
}

/** Returns a hold that only settles its key. It blocks nobody while its caller waits for other keys. */
export function settling(hold: Hold): Hold {
  return (key, deadline, take) =>
    hold(key, deadline, (held, release) => {
      release();
      take(held, () => undefined);
    });
}

/**
 * The index is right only if it has no expired entry, and if the objects of earlier epochs are settled (PROTOCOL R17).
 * A list brings both about, so a leader that cannot vouch for them asks the client to list the range first.
 * @param listedIn is the epoch in which the client has done that. @param onCounted is called when the index was read.
 */
export function serveCount(
  { leader, index, endedKeys }: CountPorts,
  operation: Operation,
  range: KeyRange,
  listedIn: number,
  onCounted: () => void,
): void {
  const { end } = range;
  const start = compareKeys(range.start, firstUserKey) < 0 ? firstUserKey : range.start;
  const send = (body: CountResponse): void =>
    leader.respondConfirmed(operation, { code: "ok", value: toJsonBytes(body), version: "", message: "" });
  const settle = (keys: Iterable<string>, then: () => void): void => {
    const inRange = [...keys].filter((key) => isBetween(key, start, end));
    holdAll(settling(leader.hold), inRange, operation.deadline, (held) =>
      "failed" in held ? operation.respond(held.failed) : then(),
    );
  };
  const ended = endedKeys();
  if (listedIn !== leader.epoch && (ended === null || !leader.replication.isCopied()))
    return send({ listIn: leader.epoch });
  const counted = (count: number): void => {
    onCounted();
    // The count may rest on writes that have no quorum yet (PROTOCOL R1).
    settle(leader.replication.unsettled.keys(), () => send({ count }));
  };
  const failed = (error: unknown): void =>
    operation.respond(unavailable(`the keys cannot be counted: ${String(error)}; ask again`));
  return settle(ended ?? [], () => index.count({ start, end }, counted, failed));
}
