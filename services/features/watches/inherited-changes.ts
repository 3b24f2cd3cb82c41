/** Finds the changes that a watcher has missed at the end of the previous epoch. See decision 0023. */
import { isData } from "#protocol/operations/lock";
import { compareVersions, type KeyChange, type MissedChange, type Progress } from "#protocol/operations/watch";
import type { LeaderContext } from "../../consensus/feature-interfaces.ts";
import { type Result, versionOf } from "../../consensus/leader/results.ts";
import { firstOf } from "./history.ts";
import { holdAll } from "../../consensus/leader/operation.ts";
import type { RecentWrites, Write } from "./recent-writes.ts";
import { unseenWrites } from "./unseen-writes.ts";

export interface InheritedPorts {
  readonly leader: LeaderContext;
  readonly recent: RecentWrites;
  /** The latest earlier epoch in which a quorum can have stored a write. */
  readonly previousEpoch: number;
  /** The limit on the total size of the values in one reply. */
  maxReplyBytes(): number;
  /** The value as a client receives it. */
  visibleValue(write: Write): Uint8Array | null;
}

/** The missed changes, or a failure. Null means that this leader cannot prove that it knows all missed changes. */
type Inherited = { readonly failed: Result } | { readonly missed: readonly MissedChange[] } | null;

/**
 * Collects as many missed changes as fit into a reply, and settles their keys. The position of each change is its seq.
 * @param show applies the watcher's filter to a change.
 */
export function inheritedChanges(
  ports: InheritedPorts,
  { epoch, frontier, newest }: Progress,
  show: (change: KeyChange) => KeyChange | null,
  deadline: number,
  then: (inherited: Inherited) => void,
): void {
  const all = epoch === ports.previousEpoch ? ports.recent.after({ epoch, seq: frontier }, ports.leader.epoch) : null;
  if (all === null) return then(null);
  // An object that a new leader has only replicated again has a new ballot but its old version. It is not a change, so it is filtered out.
  const writes = all.filter(({ key, version, ballot }) => isData(key) && version === versionOf(ballot));
  const changes = unseenWrites(writes, newest).flatMap((write) => {
    const { key, version, ballot, value } = write;
    return (
      show({ key, version, isDeleted: value === null, value: ports.visibleValue(write), position: ballot.seq }) ?? []
    );
  });
  const missed = firstOf(changes, ports.maxReplyBytes())?.missed;
  if (missed === undefined) return then(null);
  return holdAll(ports.leader.hold, [...new Set(missed.map(({ key }) => key))], deadline, (held) => {
    if ("failed" in held) return then(held);
    // The repair of a damaged object can roll back a write that never had a quorum. Such a change must not be reported.
    const areKept = missed.every(
      ({ key, version }) => compareVersions(held.get(key)?.version ?? version, version) >= 0,
    );
    return then(areKept ? { missed } : null);
  });
}
