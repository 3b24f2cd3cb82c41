/**
 * Decides which objects of other members a peer stores while its disk or its memory is full. It leaves out new values,
 * or new keys, unless the ensemble cannot do without its copy, and fetches them when it has room again. It always stores
 * locks, and the deletions of its keys. See decision 0035.
 */
import type { Ballot } from "#protocol/consensus/ballot";
import { isHoldable, sessionAgesKey } from "#protocol/operations/lock";
import type { StoredObject } from "#protocol/consensus/object";
import type { Clock, LeafResult } from "#protocol/ports";
import { reapFloorKey } from "#protocol/consensus/reap-floor";
import { isInternalKey } from "#protocol/operations/stored-key";
import { sameHash } from "../../storage/objects/content-hash.ts";
import { type DiskSpace, diskBytesOf, type Priority } from "../../storage/space/disk-space.ts";
import type { Resource } from "../../storage/space/full-nodes.ts";
import { memoryBytesOf, type MemorySpace } from "../../storage/space/memory-space.ts";

export interface ReplicaRoomPorts {
  readonly space: DiskSpace | undefined;
  readonly memory?: MemorySpace | undefined;
  readonly clock: Clock;
  /** Called when a new leader has no room for the objects that it lacks. It would win each election again unless it names a successor. */
  cannotLead(resource: Resource): void;
}

/** The number of refused writes that are remembered. A leader has about a quarter as many in flight. */
const maxRefused = 4096;
/** A new leader may take this much from the reserve, which covers the writes that were in flight. With a larger backlog, another member has to lead. */
const syncAllowanceBytes = 4 * 2 ** 20;
/** Without room, an exchange only finds the deletions that the peer has missed. The next one waits ten times as long as it took, and at least this. */
const minPauseMs = 5000;

export class ReplicaRoom {
  /** Whether an object was left out since the last exchange began. */
  hasLeftOut = false;
  readonly #ports: ReplicaRoomPorts;
  /** The ballots of the last refused writes, oldest first. */
  readonly #refused = new Set<string>();
  /** Whether a key was refused for want of memory since the last complete exchange. */
  #hasRefusedKey = false;
  #syncedBytes = 0;
  #exchangeSinceMs = 0;
  #pausesUntilMs = 0;

  constructor(ports: ReplicaRoomPorts) {
    this.#ports = ports;
  }

  /** Whether the peer lacks keys, and still has no memory for them. */
  get awaitsMemory(): boolean {
    return this.#hasRefusedKey && this.#ports.memory?.isFull === true;
  }

  /** Whether to store a leader's write. A leader sends a write again only if it has no quorum without this peer, which makes that write urgent. */
  admitsPut(object: StoredObject, present: LeafResult): boolean {
    if (this.#admits(object, present, "usual")) return true;
    const name = nameOf(object.ballot);
    if (this.#refused.has(name) && this.#admits(object, present, "urgent")) return true;
    if (this.#refused.add(name).size > maxRefused) this.#refused.delete(this.#refused.values().next().value ?? "");
    if (!this.hasLeftOut) this.#pause(minPauseMs);
    this.hasLeftOut = true;
    return false;
  }

  /** Whether to store an object that an exchange has fetched. @param isSync the peer is a new leader. */
  admitsFetched(object: StoredObject, present: LeafResult, isSync: boolean): boolean {
    if (this.#admits(object, present, "usual")) return true;
    const bytes = bytesOf(object);
    if (isSync && this.#syncedBytes < syncAllowanceBytes && this.#admits(object, present, "urgent")) {
      this.#syncedBytes += bytes;
      return true;
    }
    this.hasLeftOut = true;
    if (isSync) this.#ports.cannotLead(this.#ports.memory?.isFull === true ? "memory" : "disk");
    return false;
  }

  /** @returns false if a follower's exchange has to wait. */
  beginExchange(isSync: boolean): boolean {
    const { space, memory, clock } = this.#ports;
    if (space?.isFull !== true && memory?.isFull !== true) this.#syncedBytes = 0;
    else if (!isSync && clock.now() < this.#pausesUntilMs) return false;
    this.hasLeftOut = false;
    this.#exchangeSinceMs = clock.now();
    return true;
  }

  /** @returns false if the peer still lacks objects. */
  endExchange(): boolean {
    if (this.hasLeftOut) this.#pause(Math.max(minPauseMs, 10 * (this.#ports.clock.now() - this.#exchangeSinceMs)));
    else this.#hasRefusedKey = false;
    return !this.hasLeftOut;
  }

  #admits(object: StoredObject, present: LeafResult, priority: Priority): boolean {
    if (this.#fitsMemory(object, present, priority) && this.#fitsDisk(object, present, priority)) return true;
    const { key } = object;
    return isHoldable(key) || key === reapFloorKey || key === sessionAgesKey;
  }

  #fitsMemory({ key, value }: StoredObject, present: LeafResult, priority: Priority): boolean {
    const { memory } = this.#ports;
    // Each new key is counted, because a copy can bring many between two measurements.
    if (present.kind === "found" || memory === undefined) return true;
    // No member can remove a tombstone before this one has it too (PROTOCOL R10).
    const fits = memory.admit(memoryBytesOf(key), value === null ? "urgent" : priority);
    if (!fits) this.#hasRefusedKey = true;
    return fits;
  }

  #fitsDisk(object: StoredObject, present: LeafResult, priority: Priority): boolean {
    const { space } = this.#ports;
    if (space === undefined || object.value === null || space.admit(bytesOf(object), priority)) return true;
    const { key, hash } = object;
    // A counter, the commit record and a value with a new ballot only replace their earlier copy.
    const isRewrite = present.kind === "found" && (isInternalKey(key) || sameHash(hash, present.entry.hash));
    return isRewrite && space.admit(bytesOf(object), "urgent");
  }

  #pause(ms: number): void {
    this.#pausesUntilMs = this.#ports.clock.now() + ms;
  }
}

function nameOf({ epoch, seq }: Ballot): string {
  return `${epoch} ${seq}`;
}

function bytesOf({ key, value }: StoredObject): number {
  return diskBytesOf(key, value);
}
