/** Warns of ensembles that have the mark of an unfinished restore, and therefore only a part of their data. */
import type { Findings } from "#protocol/cluster/health";
import type { Storage } from "#protocol/ports";
import { closingKey, markedHashOf, unfinishedKey } from "../backup/restore-mark.ts";
import type { PeerHost } from "../consensus/peer-host.ts";

const ranges = [closingKey, unfinishedKey].map((keyOf) => ({ start: keyOf("0".repeat(64)), end: keyOf("g") }));

/** Only a leader reports the mark, so that the cluster's health has each ensemble once. */
export function restoreFindings(
  storage: Pick<Storage, "firstKey">,
  peers: readonly Pick<PeerHost, "ensemble" | "id" | "gate">[],
): Partial<Findings> {
  const warnings = peers.flatMap(({ ensemble, id, gate }) => {
    const [sha256] = gate.serving
      ? ranges.flatMap((marks) => markedHashOf(storage.firstKey(id, marks) ?? "") ?? [])
      : [];
    if (sha256 === undefined) return [];
    const remedy = `Unless it still runs, repeat quorate restore with --continue, and the backup whose hash begins with ${sha256.slice(0, 12)}`;
    const message = `the restore of ${ensemble} is not finished, so it may have only a part of its data. ${remedy}`;
    return { kind: "restore-unfinished", ensemble, message };
  });
  return { warnings };
}
