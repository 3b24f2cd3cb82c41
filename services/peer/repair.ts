/** What a peer repairs by itself, after it has checked all its data. */
import type { DamageReport, Log } from "#machines/protocol/ports";
import type { PeerObjects } from "./objects.ts";

/** Makes damaged segments anew from their objects, and logs the result of the check. */
export function restoreSegments(stored: PeerObjects, report: DamageReport, log: Log, peer: string): void {
  const { keys, segments, isWhole } = report;
  for (const { segment, objects } of segments) stored.replaceSegment(segment, objects);
  log.write(isWhole && keys.length === 0 ? "info" : "warn", "checked the data of a peer", {
    peer,
    restoredSegments: segments.length,
    damagedObjects: keys.length,
    isWhole,
  });
}
