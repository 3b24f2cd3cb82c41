/** A bus and a store that do what the test says, one step at a time. */
import { QuorateError } from "#common/errors";
import type { PeerRecord } from "#protocol/consensus/fact";
import type { Message } from "#protocol/messages";
import type { StoredObject } from "#protocol/consensus/object";
import type {
  Bus,
  Channel,
  Clock,
  KeyRange,
  KeyScan,
  LeafResult,
  ReadResult,
  ScanResult,
  Storage,
  WriteBatch,
} from "#protocol/ports";
import { KeySum } from "#protocol/operations/key-sum";
import { Outbox } from "#services/runtime/outbox";
import { EnsembleIndex } from "#services/storage/index/ensemble-index";
import { addToSum, selectRows } from "#services/storage/index/key-ranges";
import { StoreUsage } from "#services/storage/index/usage";
import { contentHash } from "#services/storage/objects/content-hash";
import { BareStorage } from "./bare-storage.ts";

export class FakeBus implements Bus {
  readonly address = "nodes.r1";
  maxFrameBytes = 65_536;
  readonly maxMessageBytes = 8_388_608;
  readonly published: { readonly channel: Channel; readonly messages: readonly Message[] }[] = [];
  /** Messages of these types are refused, as one too large would be. */
  readonly refused = new Set<string>();
  #frame = 0;

  publish(channel: Channel, messages: readonly Message[]) {
    if (messages.some(({ type }) => this.refused.has(type))) throw new QuorateError("INVALID_ARGUMENT", "too large");
    this.published.push({ channel, messages });
    this.#frame += 1;
    return { frame: this.#frame, frames: 1 };
  }
  /** Types published since the last call, as `node:type,type` in order. */
  said(): string[] {
    return this.published
      .splice(0)
      .map(
        ({ channel, messages }) =>
          `${"node" in channel ? channel.node : channel.kind}:${messages.map(({ type }) => type).join(",")}`,
      );
  }
  subscribe() {
    return { close: () => undefined, drain: async () => undefined };
  }
  subscribeTraces() {
    return { close: () => undefined };
  }
  listen() {
    return { close: () => undefined };
  }
  identify() {}
  async flush() {}
  async close() {}
}

interface Waiting {
  readonly batch: WriteBatch;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Commits wait for the test, unless `instant`. */
export class FakeStorage extends BareStorage implements Storage {
  instant = false;
  readonly commits: Waiting[] = [];
  readonly records = new Map<string, PeerRecord>();
  readonly objects = new Map<string, StoredObject>();
  /** Keys whose object does not verify. */
  readonly damaged = new Set<string>();
  readonly durable = new Map<string, StoredObject>();
  #built: { of: readonly StoredObject[]; index: EnsembleIndex } = { of: [], index: indexOf([]) };

  async open() {
    return { distrusted: new Map<string, string>() };
  }
  record(label: string) {
    return this.records.get(label);
  }
  labels() {
    return [...this.records.keys()];
  }
  manager(): Uint8Array | undefined {
    return this.commits.findLast(({ batch }) => batch.manager !== undefined)?.batch.manager;
  }
  read(_: string, key: string): ReadResult {
    if (this.damaged.has(key)) return { kind: "damaged", what: "test" };
    const object = this.objects.get(key);
    return object === undefined ? { kind: "absent" } : { kind: "found", object };
  }
  leaf(_: string, key: string): LeafResult {
    const entry = this.objects.get(key);
    return entry === undefined ? { kind: "absent" } : { kind: "found", entry };
  }
  entries(_: string, after: string | null, limit: number) {
    return this.#index().entries(after, limit);
  }
  async scan(_: string, scan: KeyScan): Promise<ScanResult> {
    const index = this.#index();
    const { selected, last } = selectRows(index, scan);
    const keys = selected.map((row) => {
      const object = this.objects.get(index.rows.key(row)) as StoredObject;
      const { key, value } = object;
      return { key, isDeleted: value === null, object: this.damaged.has(key) ? undefined : object };
    });
    return { keys, last: last === 0 ? null : index.rows.key(last) };
  }
  async sums(_: string, ranges: readonly KeyRange[]) {
    return ranges.map((range) => {
      const sum = new KeySum();
      addToSum(this.#index(), range, sum, { rows: Infinity });
      return sum;
    });
  }
  newestBallots() {
    return this.#index().newestBallots;
  }
  isEmpty() {
    return this.objects.size === 0;
  }
  pages(_: string, level: number, indices: readonly number[]) {
    return indices.map((index) => this.#index().pages.read(level, index));
  }
  segments(_: string, indices: readonly number[]) {
    const index = this.#index();
    return indices.map((segment) => index.segment(segment));
  }
  async hashPages() {}
  async verify() {
    return [...this.damaged];
  }
  /** Returns the index of the objects as they are now, because tests change them at will. */
  #index(): EnsembleIndex {
    const objects = [...this.objects.values()];
    const { of } = this.#built;
    if (of.length !== objects.length || of.some((object, at) => object !== objects[at]))
      this.#built = { of: objects, index: indexOf(objects) };
    return this.#built.index;
  }
  persist(batch: WriteBatch): Promise<void> {
    for (const [label, record] of batch.records) this.records.set(label, record);
    for (const { key } of batch.removed) {
      this.objects.delete(key);
      this.damaged.delete(key);
    }
    for (const { object } of batch.objects) {
      this.objects.set(object.key, object);
      this.damaged.delete(object.key);
    }
    if (this.instant) return Promise.resolve();
    return new Promise((resolve, reject) => this.commits.push({ batch, resolve, reject }));
  }
  /** The oldest commit becomes durable. */
  land(): void {
    const commit = this.commits.shift();
    for (const { object } of commit?.batch.objects ?? []) this.durable.set(object.key, object);
    commit?.resolve();
  }
  fail(error: unknown): void {
    this.commits.shift()?.reject(error);
  }
  async close() {}
}

/** Builds a real index, whose rows have no place in a log. */
export function indexOf(objects: readonly StoredObject[]): EnsembleIndex {
  const index = new EnsembleIndex("demo", new StoreUsage());
  for (const object of objects)
    index.put(object, { file: 0, offset: 0, length: 0, valueBytes: object.value?.length ?? 0, isLarge: false });
  return index;
}

/** An outbox for tests that do not look at its failures and sent frames. */
export function quietOutbox(storage: Storage, clock: Clock, bus: Bus = new FakeBus()): Outbox {
  const ignore = (): void => undefined;
  return new Outbox({ bus, clock, storage, onFailure: ignore, onRefused: ignore, onSent: ignore });
}

export function objectOf(key: string, epoch: number, seq: number, text: string | null = "v"): StoredObject {
  const value = text === null ? null : new TextEncoder().encode(text);
  const version = `${epoch}.${seq}`;
  return { key, value, version, ballot: { epoch, seq }, hash: contentHash(key, version, value) };
}
