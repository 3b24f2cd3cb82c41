/**
 * `ensemble.snapshot`: reads all entries as of one point in time, without blocking writers.
 *
 * The pages of a list show different points in time. The client therefore starts a watch before it reads the first page. After the last page, it asks
 * the leader how many changes it has sent to that watch. Applying exactly those changes to the pages gives the state at the time of that last
 * response.
 */
import { QuorateError } from "#machines/protocol/errors";
import { expiryIn } from "#machines/protocol/expiry";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { type ListedEntry, maxListed } from "#machines/protocol/list";
import { countersStart, fromJsonBytes, isLockKey, nameOfLock, toJsonBytes } from "#machines/protocol/lock";
import type { Clock, Random } from "#machines/protocol/ports";
import { userKeyOf } from "#machines/protocol/stored-key";
import type { Change } from "#machines/protocol/watch";
import { drawId } from "../../../runtime/draw-id.ts";
import { compareKeys } from "#machines/protocol/key-order";
import { isRetryable } from "../../../rpc/call-errors.ts";
import { commandOf, throwFailure } from "../../../rpc/command.ts";
import { entryOf } from "../../../rpc/values/entry.ts";
import { readPage } from "./list.ts";
import type { CallOptions, Snapshot } from "#machines/protocol/public-types";
import type { Requests } from "../../../rpc/requests.ts";
import type { OpenWatches } from "../../watches/client/open-watches.ts";

export interface SnapshotPorts {
  readonly requests: Requests;
  readonly clock: Clock;
  readonly random: Random;
  readonly watches: OpenWatches;
}

/** The leader's epoch, and the number of the last change that it has sent to the watch. */
interface WatchProgress {
  readonly epoch: number;
  readonly count: number;
}

/** How long to wait for a change that the leader reports as sent. After that, the change is considered lost. */
const maxChangeDelayMs = 2000;
/** The interval between renewals of the watch. The leader drops a watch only after a much longer silence. */
const renewMs = 2000;
/** The timeout of a single request. It is short, so that a lost request is retried soon. */
const requestTimeoutMs = 5000;
const allKeys = { prefix: "", start: countersStart, end: "" };

/**
 * Takes a snapshot. It starts over if the leader changes or a message is lost.
 * @throws QuorateError the last attempt's error if the time runs out; any error that is not transient.
 */
export async function snapshotOf<T>(
  ensemble: EnsembleName,
  ports: SnapshotPorts,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<Snapshot<T>> {
  const untilMs = ports.clock.now() + timeoutMs;
  let failure = new QuorateError("UNAVAILABLE", `ensemble ${ensemble}: its leader changes all the time; ask again`);
  while (ports.clock.now() < untilMs) {
    const call = { timeoutMs: Math.min(requestTimeoutMs, timeoutMs), ...(signal && { signal }) };
    const result = await new SnapshotAttempt(ensemble, ports, call).take().catch((error: unknown) => {
      if (!isRetryable(error)) throw error;
      failure = error as QuorateError;
      return null;
    });
    if (result === null) continue;
    const { epoch, entries } = result;
    const counters = entries.filter(({ key }) => isLockKey(key));
    return {
      epoch,
      counters: Object.fromEntries(counters.map(({ key, value }) => [nameOfLock(key), countIn(value)])),
      // Entries of a session are omitted, because they end with that session and must not be restored.
      entries: entries
        .slice(counters.length)
        .filter(({ value }) => (expiryIn(value)?.session ?? "") === "")
        .map(({ key, version, value }) => entryOf<T>(ensemble, userKeyOf(key), value ?? emptyBytes, version)),
    };
  }
  throw failure;
}

const emptyBytes = new Uint8Array();

function countIn(value: Uint8Array | null): number {
  return (fromJsonBytes(value) as { readonly count: number }).count;
}

class SnapshotAttempt {
  readonly id: string;
  readonly #ensemble: EnsembleName;
  readonly #ports: SnapshotPorts;
  readonly #call: CallOptions;
  /** The received changes, keyed by their sequence number (`count`), so that a duplicate message is stored only once. */
  readonly #changes = new Map<number, Change>();
  #error: Error | null = null;
  #wake: () => void = () => undefined;

  constructor(ensemble: EnsembleName, ports: SnapshotPorts, call: CallOptions) {
    this.id = drawId(ports.random, 16);
    this.#ensemble = ensemble;
    this.#ports = ports;
    this.#call = call;
  }

  receive(change: Change): void {
    this.#changes.set(change.count, change);
    this.#wake();
  }

  fail(error: Error): void {
    this.#error = error;
    this.#wake();
  }

  /** Runs the attempt. Returns null if the leader has changed or a change was lost. */
  async take(): Promise<{ readonly epoch: number; readonly entries: readonly ListedEntry[] } | null> {
    const { watches } = this.#ports;
    watches.add(this);
    try {
      const first = await this.#renew(false);
      const entries = await this.#readPages();
      const last = await this.#renew(false);
      if (last.epoch !== first.epoch || !(await this.#awaitChanges(first, last))) return null;
      for (let count = first.count + 1; count <= last.count; count += 1) {
        const { key, version, value, isDeleted } = this.#changes.get(count) as Change;
        if (isDeleted) entries.delete(key);
        else entries.set(key, { key, version, value });
      }
      return { epoch: last.epoch, entries: [...entries.values()].sort((a, b) => compareKeys(a.key, b.key)) };
    } finally {
      watches.delete(this);
      // A failure does not matter here, because the leader also drops a watch that is not renewed.
      void this.#renew(true).catch(() => undefined);
    }
  }

  async #readPages(): Promise<Map<string, ListedEntry>> {
    const { requests, clock } = this.#ports;
    const entries = new Map<string, ListedEntry>();
    let renewedAtMs = clock.now();
    for (let after = ""; ;) {
      const options = { after, reverse: false, limit: maxListed, values: true };
      const page = await readPage(requests, this.#ensemble, allKeys, options, this.#call);
      for (const entry of page.entries) entries.set(entry.key, entry);
      if (page.next === "") return entries;
      after = page.next;
      if (clock.now() - renewedAtMs < renewMs) continue;
      await this.#renew(false);
      renewedAtMs = clock.now();
    }
  }

  /** Waits for all changes after `first` up to `last`. Returns false if some do not arrive in time. */
  async #awaitChanges(first: WatchProgress, last: WatchProgress): Promise<boolean> {
    const { clock } = this.#ports;
    const isComplete = (): boolean => {
      for (let count = first.count + 1; count <= last.count; count += 1)
        if (this.#changes.get(count)?.epoch !== last.epoch) return false;
      return true;
    };
    let isLate = false;
    const timer = clock.setTimer(() => {
      isLate = true;
      this.#wake();
    }, maxChangeDelayMs);
    while (!isComplete() && !isLate && this.#error === null)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    clock.clearTimer(timer);
    if (this.#error !== null) throw this.#error;
    return isComplete();
  }

  #renew(isOver: boolean): Promise<WatchProgress> {
    const { prefix, start, end } = allKeys;
    const value = toJsonBytes({ id: this.id, start, end, values: true, isOver });
    const command = commandOf(this.#ensemble, "watch", prefix, { value });
    return this.#ports.requests.call(command, this.#call, (response) => {
      throwFailure(response, command);
      const { count } = fromJsonBytes(response.value) as { readonly count: number };
      return { epoch: response.epoch, count };
    });
  }
}
