/**
 * Decides whether a leader starts a write that needs disk space or memory. It does so while a majority of each view has
 * room, so a full minority stops nothing. A leader stores every write itself, so one that runs out of room alone hands
 * the ensemble over. See decision 0035.
 */
import type { View, Views } from "#protocol/consensus/fact";
import { nodeOf, type NodeName, type PeerId } from "#protocol/identifiers";
import type { DiskSpace } from "../../storage/space/disk-space.ts";
import { noSpace, type Result, unavailable } from "../leader/results.ts";
import { describeFull, type FullNodes, type Gauge, majorityOf } from "../../storage/space/full-nodes.ts";

/**
 * - `grows`: the write adds data.
 * - `rewrites`: the write stores a value again, and the space of the old copy comes back. Only an exhausted disk refuses it.
 */
export type SpaceNeed = "grows" | "rewrites";

export interface LeaderRoomPorts {
  readonly self: PeerId;
  readonly fullNodes: FullNodes<Gauge>;
  silentNodes(): readonly NodeName[];
  /** Makes the leader step down in favour of a member with room. */
  handOver(): void;
}

/**
 * Limits the bytes that the leaders of a node replicate at a time to a part of its reserve. The limit falls when the node is full: disks of equal size
 * fill at the same byte, so the followers are about to announce the same, and every write that is admitted before that comes out of the reserve.
 */
export function inFlightLimit(space: DiskSpace | undefined): number {
  if (space === undefined || space.reserveBytes === 0) return Infinity;
  return space.reserveBytes / (space.isFull ? 64 : 8);
}

/** Returns the refusal of a write, or null after it has counted the write's bytes. */
export function admitWrite(ports: LeaderRoomPorts, views: Views, need: SpaceNeed, bytes: number): Result | null {
  const { self, fullNodes } = ports;
  const shortage = need === "grows" && fullNodes.mayHaveAny ? shortageOf(ports, views) : null;
  if (shortage !== null) return shortage;
  if (fullNodes.space?.admit(bytes, need === "grows" ? "usual" : "urgent") !== false) return null;
  // A leader that is not full yet has refused one very large value.
  if (!fullNodes.has(nodeOf(self))) return noSpace(describeFull([nodeOf(self)], fullNodes.resource));
  const refusal = shortageOf(ports, views);
  if (refusal === null) ports.handOver();
  return refusal ?? unavailable(`the leader's ${fullNodes.resource} is full, and another member takes over; ask again`);
}

/** Returns the members that answer and have room. */
export function withRoom({ fullNodes, silentNodes }: LeaderRoomPorts, view: View): PeerId[] {
  const silent = silentNodes();
  return view.filter((peer) => !fullNodes.has(nodeOf(peer)) && !silent.includes(nodeOf(peer)));
}

function shortageOf(ports: LeaderRoomPorts, views: Views): Result | null {
  const { fullNodes } = ports;
  for (const view of views) {
    const nodes = view.map(nodeOf);
    const majority = majorityOf(view);
    const shortage = fullNodes.shortage(nodes, majority);
    if (shortage !== null) return noSpace(shortage);
    // A silent member may be back in a moment, so the client repeats the write. If the full member had to store it, its disk would run out.
    const full = nodes.find((node) => fullNodes.has(node));
    if (full !== undefined && withRoom(ports, view).length < majority)
      return unavailable(`the ${fullNodes.resource} of ${full} is full, and too few other members answer`);
  }
  return null;
}
