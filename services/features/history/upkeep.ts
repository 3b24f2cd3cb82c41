/**
 * Does what no client's write does: it records the expiry of a key, saves a value from before the setting that will
 * expire, and deletes the slots of an expired head and the surplus ones. It searches the keys once for each leader and
 * each change of the setting.
 */
import { headKeyOf, historiesStart, isHistoryKey, keyOfHistory } from "#protocol/operations/history";
import { afterAllKeys, keyAfter } from "#protocol/operations/key-order";
import type { TimerHandle } from "#protocol/ports";
import { internalGet, type Operation } from "../../consensus/leader/operation.ts";
import type { PeerObjects } from "../../consensus/objects.ts";
import { isTombstoneHash } from "../../storage/objects/content-hash.ts";
import { holdTimeoutMs } from "../transactions/commit-record.ts";
import { afterSlots, slotAt } from "./history-edit.ts";
import { HistoryHolds, type HoldPorts } from "./history-holds.ts";
import type { Recorder } from "./recorder.ts";

export interface UpkeepPorts extends HoldPorts {
  readonly objects: HoldPorts["objects"] & Pick<PeerObjects, "leaf">;
  readonly recorder: Pick<Recorder, "openMended">;
  wallMs(): number;
  /** Whether the leader serves requests. */
  isServing(): boolean;
  /** Whether `isExpiring` knows all keys, and no restore is about to bring their revisions. */
  maySearch(): boolean;
  isExpiring(key: string): boolean;
}

/** So many histories are mended at a time. */
const maxAtOnce = 128;
const keysPerStep = 512;
const stepMs = 20;
const retryMs = 1000;

export class HistoryUpkeep {
  readonly #ports: UpkeepPorts;
  /** The keys whose history has to be mended, each with the time of its expiry if that is known. */
  readonly #waiting = new Map<string, number | null>();
  readonly #running = new Map<string, number | null>();
  /** The search goes on at this key. It is null after its end. */
  #searchFrom: string | null = historiesStart;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(ports: UpkeepPorts) {
    this.#ports = ports;
    if (ports.kept() > 0) this.#schedule(retryMs);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== undefined) this.#ports.clock.clearTimer(this.#timer);
  }

  expiredAtMs(key: string): number | null {
    return this.#waiting.get(key) ?? this.#running.get(key) ?? null;
  }

  /** Takes note that a quorum has the tombstone of an expired object. */
  expired(key: string): void {
    if (isHistoryKey(key)) this.note(keyOfHistory(key));
    else if (this.#ports.kept() > 0 && this.#ports.hasHistory(key)) this.note(key, Math.floor(this.#ports.wallMs()));
  }

  /** Takes note that a key gets a lifetime without a revision. */
  touched(key: string): void {
    if (this.#ports.kept() > 0 && this.#lacksHistory(key)) this.note(key);
  }

  searchAgain(): void {
    this.#searchFrom = historiesStart;
    this.#schedule(stepMs);
  }

  note(key: string, expiredAtMs = this.expiredAtMs(key)): void {
    this.#waiting.set(key, expiredAtMs);
    this.#schedule(stepMs);
  }

  #schedule(ms: number): void {
    if (this.#isClosed) return;
    this.#timer ??= this.#ports.clock.setTimer(() => {
      this.#timer = undefined;
      if (!this.#ports.isServing()) return this.#schedule(retryMs);
      if (this.#waiting.size === 0 && this.#ports.maySearch()) this.#search();
      for (const [key, expiredAtMs] of this.#waiting) {
        if (this.#running.size >= maxAtOnce) break;
        if (!this.#running.has(key)) this.#mend(key, expiredAtMs);
      }
      return this.#waiting.size > 0 || this.#searchFrom !== null ? this.#schedule(stepMs) : undefined;
    }, ms);
  }

  /** The index shows which keys may need anything, so the search reads no value. */
  #search(): void {
    const { objects, kept, isExpiring } = this.#ports;
    for (let left = keysPerStep; left > 0 && this.#searchFrom !== null; left -= 1) {
      const found = objects.firstKey({ start: this.#searchFrom, end: afterAllKeys });
      if (found === undefined) return void (this.#searchFrom = null);
      if (isHistoryKey(found)) {
        const key = keyOfHistory(found);
        const head = headKeyOf(key);
        const mayHaveSurplus = objects.firstKey({ start: head + slotAt(kept()), end: head + afterSlots }) !== undefined;
        if (found !== head || mayHaveSurplus || this.#isAbsent(key)) this.#waiting.set(key, null);
        this.#searchFrom = head + afterSlots;
      } else {
        if (isExpiring(found) && this.#lacksHistory(found)) this.#waiting.set(found, null);
        this.#searchFrom = keyAfter(found);
      }
    }
    return undefined;
  }

  #lacksHistory(key: string): boolean {
    return this.#ports.hasHistory(key) && this.#isAbsent(headKeyOf(key));
  }

  #isAbsent(key: string): boolean {
    const leaf = this.#ports.objects.leaf(key);
    return leaf.kind !== "found" || isTombstoneHash(leaf.entry.hash);
  }

  #mend(key: string, expiredAtMs: number | null): void {
    const { clock, recorder } = this.#ports;
    this.#waiting.delete(key);
    this.#running.set(key, expiredAtMs);
    const end = (): void => {
      this.#running.delete(key);
      holds.release();
    };
    // A full disk refuses for long, so the key keeps its place among the running ones for a while.
    const respond = (): void => {
      holds.release();
      clock.setTimer(() => (this.note(key), end()), retryMs);
    };
    const request = { ...internalGet, key, timeoutMs: holdTimeoutMs };
    const operation: Operation = { request, deadline: clock.now() + holdTimeoutMs, respond };
    const holds = new HistoryHolds(this.#ports, operation);
    holds.holdKey((object) =>
      recorder.openMended(operation, key, holds.damage.has(key) ? undefined : object, respond, (_, head) => {
        head.release();
        end();
      }),
    );
  }
}
