/** The application of the procedure tests. It writes every kind of data at a slow pace, and knows what the cluster owes it. */
import { setTimeout as delay } from "node:timers/promises";
import type { QuorateClient } from "#services/types/public-types";
import { eventually } from "#test/support/cluster";
import { excuse, type History, tick } from "./history.ts";
import { dataKinds, inBatches, isTransient, type Kind, type Place, ringOf, surely } from "./kinds.ts";
import { RunningWatch } from "./running-watch.ts";

/** The pause between two writes of one kind. The ring limits its handoffs only while it gets a request each second. */
const paceMs = 300;

/** The backup of an ensemble has these kinds, or continues them. */
const ensembleKinds: readonly Kind[] = ["entries", "ttls", "counters", "tokens"];

export class Ledger {
  readonly #ensemble: string;
  readonly #histories = new Map<Kind, History>();
  /** The number of each kind's writes since the last audit. It names their keys, so no write hides the loss of another. */
  readonly #steps = new Map<Kind, number>();
  #failures: { readonly code: unknown; readonly text: string }[] = [];
  /** The next audit applies them, because the acknowledgement of an excused write can still be on its way. */
  readonly #excuses: {
    readonly kinds: readonly Kind[];
    readonly from: number;
    readonly to: number;
    isLost(key: string): boolean;
  }[] = [];
  #kinds: readonly Kind[] = [];
  #clients: QuorateClient[] = [];
  #watch: RunningWatch | undefined;
  #traffic: { readonly stop: AbortController; readonly ended: Promise<unknown> } | undefined;

  constructor(ensemble: string) {
    this.#ensemble = ensemble;
  }

  get client(): QuorateClient {
    if (this.#clients[0] === undefined) throw new Error("the clients are stopped");
    return this.#clients[0];
  }

  /** Connects a writer and a watcher, and writes the stock of each new kind. `resume` starts the traffic. */
  async connect(connect: () => Promise<QuorateClient>, kinds: readonly Kind[]): Promise<void> {
    this.#clients = [await surely(connect), await surely(connect)];
    this.#kinds = kinds;
    const watched = this.#clients[1]?.ensemble<number>(this.#ensemble);
    this.#watch = typeof watched?.watch === "function" ? new RunningWatch(watched) : undefined;
    for (const kind of kinds.filter((one) => !this.#histories.has(one))) {
      this.#histories.set(kind, new Map());
      const keys = Array.from({ length: dataKinds[kind].stock }, (_, n) => `stock-${n}`);
      const write = (key: string, isDeletion: boolean) =>
        surely(() => dataKinds[kind].write(this.#place(kind), key, isDeletion));
      await inBatches(keys, (key) => write(key, false));
      await inBatches(keys.slice(0, keys.length / 10), (key) => write(key, true));
    }
  }

  async stop(): Promise<void> {
    await this.pause();
    await Promise.all(this.#clients.splice(0).map((client) => client.close()));
  }

  /** Ends the writes. The watch goes on. */
  async pause(): Promise<void> {
    this.#traffic?.stop.abort();
    await this.#traffic?.ended;
    this.#traffic = undefined;
  }

  resume(): void {
    if (this.#traffic !== undefined) throw new Error("the traffic runs already");
    const stop = new AbortController();
    const kinds = this.#kinds.filter((kind) => dataKinds[kind].isTraffic);
    this.#traffic = { stop, ended: Promise.all(kinds.map((kind) => this.#keepWriting(kind, stop.signal))) };
  }

  async watchIsSynced(): Promise<void> {
    await eventually("the watch is synced", () => this.#watch?.isSynced);
  }

  /** Resolves with the error that has ended the watch. */
  endOfWatch(): Promise<string> {
    return eventually("the watch ends", () => this.#watch?.end);
  }

  /** Returns the present time, for `excuse`. */
  now(): number {
    return tick();
  }

  /** Resolves when the traffic has had a further write of each kind acknowledged. */
  async moreWrites(): Promise<void> {
    const from = tick();
    const hasWritten = (kind: Kind): boolean =>
      [...this.#place(kind).history.values()].flat().some(({ begun, acknowledged }) => begun > from && acknowledged);
    const kinds = this.#kinds.filter((kind) => dataKinds[kind].isTraffic);
    await eventually("the traffic gets through", () => kinds.every(hasWritten));
  }

  /** Resolves when the three replicas of each key of the ring agree, so that each has the writes that were acknowledged before the call. */
  async ringIsReplicated(): Promise<void> {
    const ring = ringOf(this.client);
    const agrees = async (key: string): Promise<boolean> => {
      const answers = await surely(() => ring.get(key, { r: 3, pr: 3 }));
      return new Set(answers.map(({ stamp }) => JSON.stringify(stamp))).size === 1;
    };
    const keys = [...this.#place("ring").history.keys()];
    await inBatches(keys, (key) => eventually(`the replicas of ${key} agree`, () => agrees(key)));
  }

  /** Declares a loss that a page announces: the writes of these kinds between two times, to the keys of `isLost`. */
  excuse(kinds: readonly Kind[], from: number, to: number, isLost = (_key: string) => true): void {
    this.#excuses.push({ kinds, from, to, isLost });
  }

  /** Declares that the writes of the traffic may have failed with this code so far. */
  excuseFailures(code: string): void {
    this.#failures = this.#failures.filter((failure) => failure.code !== code);
  }

  /**
   * Compares the cluster with the ledger, while the traffic pauses. Each kind must also take a new write.
   * @param silenceMs how long the watch may take to deliver that write.
   * @returns a line for each loss, which begins with its kind.
   */
  async audit(silenceMs?: number): Promise<string[]> {
    const wasRunning = this.#traffic !== undefined;
    await this.pause();
    for (const { kinds, from, to, isLost } of this.#excuses.splice(0))
      for (const [kind, history] of this.#histories)
        if (kinds.includes(kind)) excuse(new Map([...history].filter(([key]) => isLost(key))), from, to);
    const losses = this.#failures.splice(0).map(({ text }) => `traffic: ${text}`);
    for (const kind of this.#kinds) {
      const place = this.#place(kind);
      // The write comes first where it reveals a setback, and last where it would replace what is checked.
      const probe = () => surely(() => dataKinds[kind].write(place, "probe", false));
      if (kind !== "rules") await probe();
      losses.push(...(await dataKinds[kind].losses(place)).map((text) => `${kind}: ${text}`));
      if (kind === "rules") await probe();
    }
    const missed = await this.#watch?.losses(this.client.ensemble(this.#ensemble), silenceMs);
    this.#steps.clear();
    if (wasRunning) this.resume();
    return [...losses, ...(missed ?? []).map((text) => `watch: ${text}`)];
  }

  /** Audits another ensemble, which was restored from a backup that began at the time `from`. */
  auditCopy(ensemble: string, from: number): Promise<string[]> {
    const copy = new Ledger(ensemble);
    copy.#clients = this.#clients;
    copy.#kinds = ensembleKinds;
    for (const kind of ensembleKinds) copy.#histories.set(kind, structuredClone(this.#place(kind).history));
    copy.excuse(["entries", "ttls", "counters"], from, tick());
    return copy.audit();
  }

  #place(kind: Kind): Place {
    const history = this.#histories.get(kind);
    if (history === undefined) throw new Error(`the ledger has no ${kind}`);
    return { client: this.client, store: this.client.ensemble(this.#ensemble), history };
  }

  async #keepWriting(kind: Kind, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const step = this.#steps.get(kind) ?? 0;
      this.#steps.set(kind, step + 1);
      // Every fourth write deletes the key of an earlier one.
      const isDeletion = step % 4 === 3;
      try {
        await dataKinds[kind].write(this.#place(kind), `traffic-${isDeletion ? step - 3 : step}`, isDeletion);
      } catch (error) {
        const { code } = error as { code?: unknown };
        if (!isTransient(error)) this.#failures.push({ code, text: `a write of ${kind} failed with ${String(error)}` });
      }
      await delay(paceMs, undefined, { signal }).catch(() => undefined);
    }
  }
}
