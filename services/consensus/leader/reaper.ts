/**
 * The reaper removes tombstones that no member needs any more (PROTOCOL R10, R23, P7, P21; decision 0029).
 *
 * Every member must be trusted, must not be copying, and must confirm in this epoch that it holds exactly that tombstone. Then no member holds an
 * older object that could bring the key back (decision 0015). For a tombstone of this epoch, every member must also store a reap floor that covers
 * it. Nothing is removed during a membership change. A member that misses the `reap` message keeps its tombstone, which is harmless.
 */
import { sameBallot, type Ballot } from "#machines/protocol/consensus/ballot";
import type { PeerId } from "#machines/protocol/identifiers";
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import type { Electorate } from "#machines/protocol/consensus/quorum";
import type { PeerObjects } from "../objects.ts";
import { isTombstoneHash } from "../../storage/objects/content-hash.ts";
import type { QuorumRounds } from "./quorum-rounds.ts";
import { ReapBacklog } from "./reap-backlog.ts";

/** Identifies a tombstone by its key and ballot. */
export interface Tombstone {
  readonly key: string;
  readonly ballot: Ballot;
}

export interface ReaperPorts {
  readonly self: PeerId;
  readonly epoch: number;
  readonly clock: Clock;
  readonly objects: PeerObjects;
  readonly rounds: QuorumRounds;
  /** The members of the single current view; null during a membership change, and before the leader has synced. */
  electorate(): Electorate | null;
  /** Whether the cluster uses reap floors. Without them, tombstones of this epoch stay. */
  usesFloor(): boolean;
  /** Replicates a floor just below the oldest write that has no quorum yet, so that this write can still be sent again (PROTOCOL R1). */
  raiseFloor(done: () => void): void;
  /** Whether an operation on the key is under way. */
  isBusy(key: string): boolean;
  /** Returns the keys whose tombstones a feature still needs. */
  pinnedKeys(): ReadonlySet<string>;
  tickMs(): number;
  timeoutMs(): number;
  sendCheck(to: PeerId, req: number, tombstones: readonly Tombstone[]): void;
  sendReap(to: PeerId, tombstones: readonly Tombstone[]): void;
  reaped(count: number): void;
}

/** The deletions of this many ticks share one write of the floor. */
const collectTicks = 5;
/** The pause doubles after each round that a member has refused or missed, up to this many ticks. */
const maxPauseTicks = 64;

export class Reaper {
  readonly #ports: ReaperPorts;
  readonly #backlog: ReapBacklog;
  /** The lowest floor that the members reported in the last complete round, as a seq of this epoch. */
  #floor = 0;
  /** The number of rounds in a row that have failed. */
  #failures = 0;
  #timer: TimerHandle | null = null;
  #isIdle = true;
  #isStopped = false;

  constructor(ports: ReaperPorts) {
    this.#ports = ports;
    this.#backlog = new ReapBacklog(ports.objects);
  }

  start(): void {
    this.#pause(1);
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
  }

  /** Called when a tombstone of this epoch has reached a quorum. */
  deleted(key: string): void {
    this.#backlog.add(key);
    if (this.#isIdle) this.#pause(collectTicks);
  }

  #pause(ticks: number): void {
    if (this.#isStopped) return;
    this.#isIdle = false;
    this.#timer = this.#ports.clock.setTimer(() => {
      this.#timer = null;
      this.#takePage();
    }, ticks * this.#ports.tickMs());
  }

  #takePage(): void {
    if (this.#ports.electorate() === null) return this.#pause(1);
    this.#backlog.page().then(
      // The clock's callback is guarded, so an error of the store crashes this peer instead of becoming an unhandled rejection.
      (keys) => this.#ports.clock.defer(() => this.#begin(keys)),
      // The read fails only if the store has closed, which ends this peer too.
      () => this.stop(),
    );
    return undefined;
  }

  #begin(keys: readonly string[]): void {
    if (this.#isStopped) return undefined;
    const { objects, epoch, usesFloor, pinnedKeys, raiseFloor } = this.#ports;
    const pinned = pinnedKeys();
    const tombstones: Tombstone[] = [];
    for (const key of keys) {
      const leaf = objects.leaf(key);
      if (leaf.kind !== "found" || !isTombstoneHash(leaf.entry.hash)) continue;
      const { ballot } = leaf.entry;
      if (pinned.has(key)) this.#backlog.park(key);
      else if (ballot.epoch < epoch || usesFloor()) tombstones.push({ key, ballot });
    }
    if (tombstones.length === 0) return this.#finishPage(false);
    // After a failed round the members are asked first. Otherwise each retry would write a floor for as long as one of them is down.
    if (this.#failures > 0 || tombstones.every((one) => this.#isCovered(one))) return this.#askMembers(tombstones);
    return raiseFloor(() => this.#askMembers(tombstones));
  }

  #isCovered({ ballot }: Tombstone): boolean {
    return ballot.epoch < this.#ports.epoch || ballot.seq <= this.#floor;
  }

  #askMembers(tombstones: readonly Tombstone[]): void {
    if (this.#isStopped) return undefined;
    const { rounds, clock, objects, epoch, sendCheck, timeoutMs } = this.#ports;
    const electorate = this.#ports.electorate();
    if (electorate === null) return this.#pause(1);
    /** The keys whose tombstones all replies so far have confirmed. */
    let held = new Set(tombstones.map(({ key }) => key));
    let floor = objects.reapFloor.seqIn(epoch);
    rounds.start({
      electorate: { ...electorate, required: "all" },
      countsSelf: true,
      deadline: clock.now() + timeoutMs(),
      retries: false,
      send: (to, req) => sendCheck(to, req, tombstones),
      isVote: (body) => body.kind === "holding",
      onReply: (_, body) => {
        if (body.kind !== "holding") return;
        held = new Set(body.keys.filter((key) => held.has(key)));
        floor = Math.min(floor, body.reapFloor ?? 0);
      },
      ended: (end) => {
        if (this.#isStopped || end === "stopped") return undefined;
        // If a member is down, or the members have changed since the check, nothing is reaped, and the same page is tried again later.
        if (end !== "quorum" || this.#ports.electorate() !== electorate)
          return this.#pause(Math.min(2 ** this.#failures++, maxPauseTicks));
        [this.#floor, this.#failures] = [floor, 0];
        const confirmed = tombstones.filter(({ key }) => held.has(key));
        return this.#finishPage(this.#reap(electorate, confirmed) > 0);
      },
    });
    return undefined;
  }

  /** Removes the confirmed tombstones here and on the other members. @returns their number. */
  #reap(electorate: Electorate, confirmed: readonly Tombstone[]): number {
    const { objects, self, isBusy, pinnedKeys, sendReap, reaped } = this.#ports;
    const pinned = pinnedKeys();
    const reaping: Tombstone[] = [];
    for (const tombstone of confirmed) {
      const { key, ballot } = tombstone;
      if (isBusy(key) || pinned.has(key) || !this.#isCovered(tombstone)) this.#backlog.add(key);
      else if (holdsExactly(objects, key, ballot)) reaping.push(tombstone);
    }
    if (reaping.length === 0) return 0;
    for (const { key } of reaping) objects.remove(key);
    for (const peer of electorate.members) if (peer !== self) sendReap(peer, reaping);
    reaped(reaping.length);
    return reaping.length;
  }

  /** Within a pass, a page that has removed tombstones is followed by the next at once, so that a backlog shrinks quickly. */
  #finishPage(hasReaped: boolean): void {
    const next = this.#backlog.advance();
    if (next === "nothing") this.#isIdle = true;
    else if (next === "pass") this.#pause(collectTicks);
    else this.#pause(hasReaped || next === "keys" ? 0 : 1);
  }
}

/** Whether the tree has this tombstone. Its record is not read, because a page of such reads could block the event loop. */
export function holdsExactly(objects: PeerObjects, key: string, ballot: Ballot): boolean {
  const leaf = objects.leaf(key);
  return leaf.kind === "found" && isTombstoneHash(leaf.entry.hash) && sameBallot(leaf.entry.ballot, ballot);
}

/** Returns the keys of those tombstones that this peer holds with the same ballot. */
export function heldOf(objects: PeerObjects, tombstones: readonly Tombstone[]): string[] {
  return tombstones.filter(({ key, ballot }) => holdsExactly(objects, key, ballot)).map(({ key }) => key);
}
