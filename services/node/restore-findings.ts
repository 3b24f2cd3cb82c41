/** Warns of ensembles that have the mark of an unfinished restore, and therefore only a part of their data. */
import type { EnsembleId } from "#protocol/cluster/ensemble-id";
import type { Findings } from "#protocol/cluster/health";
import type { Storage } from "#protocol/ports";
import { closingKey, describeMark, markedHashOf, noHash, unfinishedKey, waitingKey } from "../backup/restore-mark.ts";
import type { PeerHost } from "../consensus/peer-host.ts";

const ranges = [closingKey, unfinishedKey].map((keyOf) => ({ start: keyOf(noHash), end: keyOf("g") }));

/** Only a leader reports the mark, so that the cluster's health has each ensemble once. */
export function restoreFindings(
  storage: Pick<Storage, "firstKey">,
  peers: readonly Pick<PeerHost, "ensemble" | "id" | "gate">[],
  awaitsRestore: (id: EnsembleId) => boolean,
): Partial<Findings> {
  const warnings = peers.flatMap(({ ensemble, id, gate }) => {
    if (!gate.serving) return [];
    const keys = ranges.flatMap((marks) => storage.firstKey(id, marks) ?? []);
    const mark = awaitsRestore(id) ? waitingKey : keys.find((key) => markedHashOf(key) !== undefined);
    return mark === undefined ? [] : { kind: "restore-unfinished", ensemble, message: describeMark(ensemble, mark) };
  });
  return { warnings };
}
