/** The changes that a watcher has missed at the end of the epoch before. See docs/decisions/0023-watches.md. */
import { isData } from "#machines/protocol/lock";
import { compareVersions, type KeyChange, type MissedChange, type Progress } from "#machines/protocol/watch";
import type { PeerObjects } from "../../consensus/objects.ts";
import { type Result, versionOf } from "../../consensus/leader/results.ts";
import { firstOf } from "./history.ts";
import { type Hold, holdAll } from "../../consensus/leader/operation.ts";
import type { Write } from "./recent-writes.ts";

export interface InheritedPorts {
  readonly objects: Pick<PeerObjects, "recent">;
  readonly epoch: number;
  /** The last epoch before this one in which a quorum can have stored a write. */
  readonly previousEpoch: number;
  readonly hold: Hold;
  /** Most bytes of values in one answer. */
  maxReplyBytes(): number;
  /** The value as clients see it. */
  shown(write: Write): Uint8Array | null;
}

/** Null: this leader cannot prove that it knows all of them. */
type Inherited = { readonly failed: Result } | { readonly missed: readonly MissedChange[] } | null;

/** Finds the first of them, and settles their keys. The position of each is its seq. @param show what the watcher sees of a change. */
export function inheritedChanges(
  ports: InheritedPorts,
  { epoch, frontier, newest }: Progress,
  show: (change: KeyChange) => KeyChange | null,
  deadline: number,
  then: (inherited: Inherited) => void,
): void {
  const all = epoch === ports.previousEpoch ? ports.objects.recent.after({ epoch, seq: frontier }, ports.epoch) : null;
  if (all === null) return then(null);
  // An object that has only got a new ballot is no change.
  const writes = all.filter(({ key, version, ballot }) => isData(key) && version === versionOf(ballot));
  // The writes of a key follow each other. So up to `newest`, the watcher can lack only the last one of each key.
  const last = new Map(writes.filter(({ ballot }) => ballot.seq <= newest).map((write) => [write.key, write]));
  const changes = writes.flatMap((write) => {
    const { key, version, ballot, value } = write;
    if (ballot.seq <= newest && last.get(key) !== write) return [];
    return show({ key, version, isDeleted: value === null, value: ports.shown(write), position: ballot.seq }) ?? [];
  });
  const missed = firstOf(changes, ports.maxReplyBytes())?.missed;
  if (missed === undefined) return then(null);
  return holdAll(ports.hold, [...new Set(missed.map(({ key }) => key))], deadline, (held) => {
    if ("failed" in held) return then(held);
    // The repair of a damaged object can give up a write that no quorum had.
    const areKept = missed.every(
      ({ key, version }) => compareVersions(held.get(key)?.version ?? version, version) >= 0,
    );
    return then(areKept ? { missed } : null);
  });
}
