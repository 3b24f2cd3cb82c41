/** Connects the rules for full disks and full memory (leader-room.ts, replica-room.ts) to one peer's chart. */
import type { PeerEvent } from "#machines/peer/types";
import type { View, Views } from "#protocol/consensus/fact";
import { nodeOf, type PeerId } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import type { Result } from "../leader/results.ts";
import { admitWrite, type LeaderRoomPorts, type SpaceNeed, withRoom } from "./leader-room.ts";
import { ReplicaRoom } from "./replica-room.ts";
import type { FullNodes, Resource } from "../../storage/space/full-nodes.ts";
import { memoryBytesOf } from "../../storage/space/memory-space.ts";

export interface PeerRoomPorts extends Omit<LeaderRoomPorts, "handOver"> {
  readonly fullNodes: FullNodes;
  readonly clock: Clock;
  members(): View;
  successor(): PeerId | "";
  /** Makes a serving leader step down after its running operations. */
  drain(reason: string): void;
  send(event: PeerEvent): void;
}

const reasonFor = (resource: Resource): string => `its ${resource} is full`;

export class PeerRoom {
  readonly replica: ReplicaRoom;
  readonly #ports: PeerRoomPorts & LeaderRoomPorts;
  readonly #memoryPorts: LeaderRoomPorts | undefined;

  constructor(ports: PeerRoomPorts) {
    const { clock, fullNodes, successor, drain, send } = ports;
    const { space, memory } = fullNodes;
    // The step is deferred, so that it does not end the leader in the middle of an operation.
    const handOver = (resource: Resource): void => clock.defer(() => drain(reasonFor(resource)));
    this.#ports = { ...ports, handOver: () => handOver("disk") };
    this.#memoryPorts = memory && { ...ports, fullNodes: memory, handOver: () => handOver("memory") };
    this.replica = new ReplicaRoom({
      space,
      memory: memory?.space,
      clock,
      cannotLead: (resource) => send({ type: "stepDown", reason: reasonFor(resource), successor: successor() }),
    });
  }

  /** While this is false, a leader need not find out whether a key is new. */
  get isMemoryShort(): boolean {
    const { memory } = this.#ports.fullNodes;
    return memory !== undefined && (memory.mayHaveAny || memory.space?.isFilling === true);
  }

  /** Whether the memory of any member is full. */
  hasFullMemory(views: Views): boolean {
    const { memory } = this.#ports.fullNodes;
    return memory?.mayHaveAny === true && views.some((view) => view.some((peer) => memory.has(nodeOf(peer))));
  }

  /** Returns the refusal of a key that the leader does not have, or null. */
  admitKey(views: Views, key: string, need: SpaceNeed): Result | null {
    return this.#memoryPorts === undefined ? null : admitWrite(this.#memoryPorts, views, need, memoryBytesOf(key));
  }

  /** Implements `LeaderPorts.admit`. */
  readonly admit = (views: Views, need: SpaceNeed, bytes: number): Result | null =>
    admitWrite(this.#ports, views, need, bytes);

  /** Replaces the chart's choice of a successor by a member with room, if that is needed and possible. */
  successor(best: PeerId | ""): PeerId | "" {
    const { self, fullNodes, members } = this.#ports;
    if (!fullNodes.mayHaveAny && fullNodes.memory?.mayHaveAny !== true) return best;
    const withDisk = withRoom(this.#ports, members()).filter((peer) => peer !== self);
    const withBoth = this.#memoryPorts === undefined ? [] : withRoom(this.#memoryPorts, withDisk);
    const candidates = withBoth.length > 0 ? withBoth : withDisk;
    return candidates.includes(best) ? best : (candidates[0] ?? best);
  }
}
