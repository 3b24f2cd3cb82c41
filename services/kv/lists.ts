/**
 * Lists of keys. Each page shows one moment: it is read in one turn. If some of its keys are not settled, all of them are held first.
 *
 * The leader keeps the keys in order from the first list on. It reads them from its tree, so a lost object is an error and no shorter list.
 * See docs/decisions/0024-lists.md.
 */
import { sameBallot } from "#machines/protocol/ballot";
import { isExpiring } from "#machines/protocol/expiry";
import { compareKeys } from "#machines/protocol/key-order";
import {
  encodePage,
  keysAtOnce,
  readListRequest,
  type ListPage,
  type ListRequest,
  type ListedEntry,
} from "#machines/protocol/list";
import { firstUserKey, isData } from "#machines/protocol/lock";
import type { StoredObject } from "#machines/protocol/object";
import type { Clock } from "#machines/protocol/ports";
import type { PeerObjects } from "../peer/objects.ts";
import { type Answer, steppedDown, treeDamaged, unavailable } from "./answers.ts";
import { type IndexedKey, KeyIndex } from "./key-index.ts";
import { type Hold, holdAll, type Operation } from "./operation.ts";
import type { PageCache } from "./page-cache.ts";
import { pageDigest } from "./page-digest.ts";

/** A request for a page. `start` and `end` include its prefix and its cursor. */
interface Selection extends ListRequest {
  readonly operation: Operation;
  /** In the cache. */
  readonly name: string;
  /** What the disk had a moment ago. An object counts only if the index names its ballot. */
  readonly scanned: Map<string, StoredObject>;
}

export interface ListPorts {
  readonly clock: Clock;
  readonly objects: PeerObjects;
  /** Most bytes of values in one answer. */
  maxReplyBytes(): number;
  /** Whether the leader may answer from it, and nothing is written to its key. */
  isSettled(object: StoredObject): boolean;
  readonly hold: Hold;
  readonly pages: PageCache;
  /** The value as clients see it. */
  shown(object: StoredObject): Uint8Array | null;
  /** Answers with the authority of a read. */
  answer(operation: Operation, answer: Answer): void;
  /** This peer cannot say which keys there are. */
  treeDamaged(what: string): void;
}

const mostBytes = 256 * 1024;
/** A page without values reads and checks them too, and others wait meanwhile. */
const mostReadBytes = 4 * 2 ** 20;
/** What an entry takes beside its key and value, and a character of its key, at most. */
const entryBytes = 48;
const characterBytes = 6;
/** A page begins anew when a key that is written to has come before all others meanwhile. */
const mostTries = 8;

export class Lists {
  readonly #ports: ListPorts;
  /** Null until somebody asks for a list. */
  #keys: KeyIndex | null = null;
  #loading: Promise<KeyIndex> | null = null;
  #isLoaded = false;
  readonly #owner: number;
  /** Pages that are asked for. The first one is being read. */
  readonly #waiting: Selection[] = [];
  /** Keys that were absent, and whose first write since then has not met its quorum: nobody knows of it yet. */
  readonly #fresh = new Set<string>();
  #isClosed = false;

  constructor(ports: ListPorts) {
    this.#ports = ports;
    this.#owner = ports.pages.nextOwner();
  }

  close(): void {
    this.#isClosed = true;
  }

  /** A write of this key has begun: it may or may not be there from now on. */
  written({ key, ballot }: StoredObject): void {
    if (this.#keys === null || !isData(key)) return;
    const isNew = this.#keys.set(key, ballot);
    if (isNew && this.#isLoaded) this.#fresh.add(key);
  }

  /** A quorum has this object. */
  settled({ key, value, ballot }: StoredObject): void {
    if (!this.#isLoaded) return;
    // Cached pages do not have the key.
    if (this.#fresh.delete(key)) this.#keys?.set(key, ballot);
    if (value === null) this.#keys?.delete(key);
  }

  list(operation: Operation): void {
    const asked = readListRequest(operation.request.value);
    if (asked === null) return operation.answer(malformed);
    const [start, end] = boundsOf(operation.request.key, asked);
    const name = JSON.stringify([
      this.#owner,
      start,
      end,
      asked.reverse,
      asked.limit,
      asked.values,
      asked.unless,
      asked.joined === true,
    ]);
    return this.whenLoaded(operation, (keys) => {
      if (this.#waiting.push({ ...asked, start, end, operation, name, scanned: new Map() }) === 1) this.#nextPage(keys);
    });
  }

  /** Calls `then` when the leader has seen each key of its tree. If it cannot, it answers the operation. */
  whenLoaded(operation: Operation, then: (keys: KeyIndex) => void): void {
    const { clock } = this.#ports;
    // In a turn of its own: what throws there ends this peer, and not its node.
    this.#load().then(
      (keys) => clock.defer(() => (this.#isClosed ? operation.answer(steppedDown) : then(keys))),
      (error: unknown) => clock.defer(() => this.#fail(operation, error)),
    );
  }

  /** One page at a time, however many are asked for at once. */
  #nextPage(keys: KeyIndex): void {
    const { clock, objects, pages } = this.#ports;
    const wanted = this.#waiting[0] as Selection;
    const goOn = (): void => {
      this.#waiting.shift();
      if (this.#waiting.length > 0) clock.defer(() => this.#nextPage(keys));
    };
    const cached = this.#isClosed ? undefined : pages.get(wanted.name);
    if (cached !== undefined && !keys.mayHaveChanged(cached.first, cached.last, cached.revision)) {
      this.#send(wanted, cached.bytes);
      return goOn();
    }
    const { start, end, reverse, limit } = wanted;
    const isWaitedFor = !this.#isClosed && clock.now() < wanted.operation.deadline;
    const from = isWaitedFor ? keys.range(start, end, 1, reverse)[0]?.key : undefined;
    const scan = from === undefined ? Promise.resolve([]) : objects.scan(from, reverse ? start : end, limit);
    return void scan.then((scanned) =>
      clock.defer(() => {
        for (const object of scanned) wanted.scanned.set(object.key, object);
        this.#collect(wanted, keys, mostTries);
        goOn();
      }),
    );
  }

  #fail(operation: Operation, error: unknown): void {
    operation.answer(this.#isClosed ? steppedDown : treeDamaged);
    if (!this.#isClosed) this.#ports.treeDamaged(`the keys cannot be listed: ${String(error)}`);
  }

  #load(): Promise<KeyIndex> {
    this.#loading ??= this.#read().catch((error: unknown) => {
      [this.#loading, this.#keys] = [null, null];
      throw error;
    });
    return this.#loading;
  }

  async #read(): Promise<KeyIndex> {
    const keys = new KeyIndex();
    // What is written meanwhile goes in by itself.
    this.#keys = keys;
    for (let after: string | null = null; !this.#isClosed;) {
      const leaves = await this.#ports.objects.leaves(after, keysAtOnce);
      // Deleted ones too: a key is absent for certain once a quorum of this epoch has its tombstone (PROTOCOL R17).
      for (const { key, ballot } of leaves) if (isData(key)) keys.set(key, ballot, false);
      const last = leaves.at(-1);
      if (last === undefined) break;
      after = last.key;
    }
    this.#isLoaded = true;
    return keys;
  }

  #collect(wanted: Selection, keys: KeyIndex, triesLeft: number): void {
    const { clock, hold } = this.#ports;
    const { operation } = wanted;
    if (this.#isClosed) return operation.answer(steppedDown);
    if (clock.now() >= operation.deadline || triesLeft === 0)
      return operation.answer(unavailable("the keys of the list are written to all the time; ask again"));
    const first = this.#readPage(wanted, keys, new Map());
    if (first.isWhole) return this.#answer(wanted, keys, first);
    return holdAll(hold, first.keys, operation.deadline, (held) => {
      if ("failed" in held) return operation.answer(held.failed);
      const page = this.#readPage(wanted, keys, held);
      if (page.isWhole || page.next !== "") return this.#answer(wanted, keys, page);
      return this.#collect(wanted, keys, triesLeft - 1);
    });
  }

  #answer(wanted: Selection, { revision }: KeyIndex, page: ReadPage): void {
    const { unless, reverse, start, end, name } = wanted;
    const isSame = unless !== undefined && unless === pageDigest(page.entries);
    const bytes = encodePage(isSame ? { entries: [], next: page.next, isSame } : page, wanted.joined === true);
    const [first, last] = reverse ? [page.next || start, end] : [start, page.next || end];
    if (page.isWhole && !page.expires) this.#ports.pages.set(name, { bytes, first, last, revision });
    this.#send(wanted, bytes);
  }

  #send({ operation }: Selection, value: Uint8Array): void {
    this.#ports.answer(operation, { code: "ok", value, version: "", message: "" });
  }

  /** Reads as many keys as fit into a page. @param held what the keys have that are held. */
  #readPage(wanted: Selection, keys: KeyIndex, held: ReadonlyMap<string, StoredObject | null>): ReadPage {
    const page = { keys: [] as string[], entries: [] as ListedEntry[], next: "", isWhole: true, expires: false };
    const candidates = keys.range(wanted.start, wanted.end, wanted.limit + 1, wanted.reverse);
    let bytesLeft = Math.min(mostBytes, this.#ports.maxReplyBytes());
    let slowKeys = 0;
    let readBytes = 0;
    for (const indexed of candidates.slice(0, wanted.limit)) {
      const { key } = indexed;
      const known = held.get(key);
      const { object, isSettled } =
        known === undefined ? this.#readNow(indexed, wanted) : { object: known, isSettled: true };
      const value = object?.value ?? null;
      bytesLeft -= entryBytes + characterBytes * key.length + (wanted.values ? (value?.length ?? 0) : 0);
      readBytes += value?.length ?? 0;
      if (!wanted.scanned.has(key)) slowKeys += 1;
      if (slowKeys > keysAtOnce || (page.keys.length > 0 && (bytesLeft < 0 || readBytes > mostReadBytes))) break;
      // Each key that is held is read once more.
      if (page.keys.length >= keysAtOnce && !(page.isWhole && isSettled)) break;
      page.keys.push(key);
      page.isWhole &&= isSettled;
      if (!page.isWhole) continue;
      page.next = key;
      page.expires ||= isExpiring(value);
      if (object !== null && value !== null)
        page.entries.push({ key, version: object.version, value: wanted.values ? this.#ports.shown(object) : null });
      else if (!this.#fresh.has(key)) keys.delete(key);
    }
    if (page.isWhole && page.keys.length === candidates.length) page.next = "";
    return page;
  }

  #readNow(
    indexed: IndexedKey,
    { scanned }: Selection,
  ): { readonly object: StoredObject | null; readonly isSettled: boolean } {
    if (this.#fresh.has(indexed.key)) return { object: null, isSettled: true };
    const object = scanned.get(indexed.key);
    if (object !== undefined && sameBallot(object.ballot, indexed))
      return { object, isSettled: this.#ports.isSettled(object) };
    const read = this.#ports.objects.read(indexed.key);
    if (read.kind === "found") return { object: read.object, isSettled: this.#ports.isSettled(read.object) };
    return { object: null, isSettled: read.kind === "absent" };
  }
}

interface ReadPage extends ListPage {
  /** All keys that fit into the page. */
  readonly keys: readonly string[];
  /** All of them are settled. Otherwise the entries end before the first one that is not, and the next page begins with that. */
  readonly isWhole: boolean;
  /** It has an entry that expires, so it changes without a write. */
  readonly expires: boolean;
}

const malformed: Answer = {
  code: "INVALID_ARGUMENT",
  value: null,
  version: "",
  message: "the request for a list is malformed",
};
/** Behind every key that begins with a text. */
const highest = "\u{10ffff}".repeat(257);

/** The first key that the page may have, and the first one that it may not have. */
function boundsOf(prefix: string, { start, end, after, reverse }: ListRequest): [start: string, end: string] {
  const starts = [start || prefix || firstUserKey, prefix, reverse || after === "" ? "" : `${after}\u0000`];
  const ends = [end, prefix + highest, reverse ? after : ""].filter((bound) => bound !== "");
  return [starts.toSorted(compareKeys).at(-1) as string, ends.toSorted(compareKeys)[0] as string];
}
