/**
 * The reaper removes tombstones that no member needs any more (PROTOCOL R10; HAZARDS P7, P21).
 *
 * It removes only tombstones of earlier epochs, and none during a membership change. Every member must be trusted, must not be copying, and must
 * confirm in this epoch that it holds exactly that tombstone. Then no member holds an older object that could bring the key back (decision 0015). A
 * member that misses the `reap` message keeps its tombstone, which is harmless.
 *
 * The reaper walks the tree once in each epoch, a page at a time. One walk is enough, because later deletions get ballots of this epoch.
 */
import { sameBallot, type Ballot } from "#machines/protocol/ballot";
import type { PeerId } from "#machines/protocol/identifiers";
import type { LeafEntry } from "#machines/protocol/object";
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import type { Electorate } from "#machines/protocol/quorum";
import type { PeerObjects } from "../objects.ts";
import { isTombstoneHash } from "../../storage/content-hash.ts";
import type { QuorumRounds } from "./quorum-rounds.ts";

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
  /** Whether an operation on the key is under way. */
  isBusy(key: string): boolean;
  pauseMs(): number;
  timeoutMs(): number;
  sendCheck(to: PeerId, req: number, tombstones: readonly Tombstone[]): void;
  sendReap(to: PeerId, tombstones: readonly Tombstone[]): void;
  reaped(count: number): void;
}

/** The number of tree entries that the reaper reads between two pauses. It also limits the tombstones in one round. */
const pageEntries = 256;

export class Reaper {
  readonly #ports: ReaperPorts;
  #after: string | null = null;
  #timer: TimerHandle | null = null;
  #isStopped = false;

  constructor(ports: ReaperPorts) {
    this.#ports = ports;
  }

  start(): void {
    this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
  }

  #schedule(): void {
    if (this.#isStopped) return;
    this.#timer = this.#ports.clock.setTimer(() => {
      this.#timer = null;
      this.#readPage();
    }, this.#ports.pauseMs());
  }

  #readPage(): void {
    if (this.#ports.electorate() === null) return this.#schedule();
    this.#ports.objects.leaves(this.#after, pageEntries).then(
      (entries) => this.#checkPage(entries),
      // If the tree is damaged, the reaper just stops. The next read of an affected key detects the damage and starts the repair.
      () => this.stop(),
    );
    return undefined;
  }

  #checkPage(entries: readonly LeafEntry[]): void {
    if (this.#isStopped || entries.length === 0) return undefined;
    const { epoch } = this.#ports;
    const tombstones = entries
      .filter(({ hash, ballot }) => isTombstoneHash(hash) && ballot.epoch < epoch)
      .map(({ key, ballot }) => ({ key, ballot }));
    const next = entries.at(-1)?.key ?? this.#after;
    if (tombstones.length > 0) return this.#askMembers(tombstones, next);
    this.#after = next;
    return this.#schedule();
  }

  #askMembers(tombstones: readonly Tombstone[], next: string | null): void {
    const { rounds, clock, sendCheck, timeoutMs } = this.#ports;
    const electorate = this.#ports.electorate();
    if (electorate === null) return this.#schedule();
    /** The keys whose tombstones all replies so far have confirmed. */
    let held = new Set(tombstones.map(({ key }) => key));
    rounds.start({
      electorate: { ...electorate, required: "all" },
      countsSelf: true,
      deadline: clock.now() + timeoutMs(),
      retries: false,
      send: (to, req) => sendCheck(to, req, tombstones),
      isVote: (body) => body.kind === "holding",
      onReply: (_, body) => {
        if (body.kind === "holding") held = new Set(body.keys.filter((key) => held.has(key)));
      },
      ended: (end) => {
        if (this.#isStopped || end === "stopped") return;
        // If a member is down, nothing is reaped, and the same page is tried again later.
        if (
          end === "quorum" &&
          this.#reap(
            electorate,
            tombstones.filter(({ key }) => held.has(key)),
          )
        )
          this.#after = next;
        this.#schedule();
      },
    });
    return undefined;
  }

  /** Removes the confirmed tombstones here and on the other members. @returns false if the members have changed since the check. */
  #reap(electorate: Electorate, held: readonly Tombstone[]): boolean {
    const { objects, self, isBusy, sendReap, reaped } = this.#ports;
    if (this.#ports.electorate() !== electorate) return false;
    const reaping = held.filter(({ key, ballot }) => !isBusy(key) && holdsExactly(objects, key, ballot));
    if (reaping.length === 0) return true;
    for (const { key } of reaping) objects.remove(key);
    for (const peer of electorate.members) if (peer !== self) sendReap(peer, reaping);
    reaped(reaping.length);
    return true;
  }
}

export function holdsExactly(objects: PeerObjects, key: string, ballot: Ballot): boolean {
  const found = objects.read(key);
  return found.kind === "found" && found.object.value === null && sameBallot(found.object.ballot, ballot);
}

/** Returns the keys of those tombstones that this peer holds with the same ballot. */
export function heldOf(objects: PeerObjects, tombstones: readonly Tombstone[]): string[] {
  return tombstones.filter(({ key, ballot }) => holdsExactly(objects, key, ballot)).map(({ key }) => key);
}
