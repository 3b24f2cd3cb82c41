/** Serves the pages from which a backup assembles the ring's data. */
import type { RingPage, RingScan } from "#machines/protocol/ring-transfer";
import { maxPageBytes } from "#machines/protocol/vnode-store";
import { segmentOf } from "./replica/layout.ts";
import type { Replica } from "./replica/replica.ts";
import type { RingView } from "./ring-view.ts";

/** @param forbidden the reason why access control refuses the request, or null if it is allowed. */
export async function pageOf(
  { id, range, after }: RingScan,
  replica: Replica | undefined,
  view: () => RingView,
  forbidden: string | null,
): Promise<RingPage> {
  const { checksum, former, nodes, ring, segmentsPerRange } = view();
  const page = (end: RingPage["end"], message: string, entries: RingPage["entries"] = []): RingPage => ({
    ...{ type: "ringPage", id, end, message, entries, nodes, partitions: ring.partitions },
    // Former owners delete their entries when a move ends, so the end counts as another ring.
    ring: 2 * checksum + Number(former === undefined),
  });
  if (forbidden !== null) return page("FORBIDDEN", forbidden);
  if (replica?.isLoaded !== true) return page("UNAVAILABLE", "it has not loaded the ring's data");
  if (range >= ring.partitions) return page("last", "");
  try {
    const segment = after === "" ? range * segmentsPerRange : segmentOf(after);
    const { entries, next } = await replica.page({ segment, key: after }, (range + 1) * segmentsPerRange);
    // A large value ends a page, and may fill a message by itself.
    const isSplit = entries.length > 1 && (entries.at(-1)?.value?.length ?? 0) > maxPageBytes;
    const end = next === null && !isSplit ? "last" : "more";
    // A node that is being refilled may still hold the only copy of a recent write, so it sends what it has.
    return page(end, replica.isIncomplete ? "it is being refilled" : "", isSplit ? entries.slice(0, -1) : entries);
  } catch (error) {
    return page("UNAVAILABLE", String(error));
  }
}
