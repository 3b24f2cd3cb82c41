/**
 * Lists of keys. Each page shows one moment: it is read in one turn. If some of its keys are not settled, all of them are held first.
 *
 * The leader keeps the keys in order from the first list on. It reads them from its tree, so a lost object is an error and no shorter list.
 */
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
import type { Held, Operation } from "./operation.ts";
import { pageDigest } from "./page-digest.ts";
import { compareKeys, SortedKeys } from "./sorted-keys.ts";

type Selection = ListRequest & { readonly prefix: string };

export interface ListPorts {
  readonly clock: Clock;
  readonly objects: PeerObjects;
  /** Most bytes of values in one answer. */
  maxReplyBytes(): number;
  /** Whether the leader may answer from it, and nothing is written to its key. */
  isSettled(object: StoredObject): boolean;
  /** Calls `held` when it is the key's turn. The next operation on it waits for `release`. @returns false when too many wait for the key. */
  hold(key: string, deadline: number, held: (held: Held, release: () => void) => void): boolean;
  /** The value as clients see it. */
  shown(object: StoredObject): Uint8Array | null;
  /** Answers with the authority of a read. */
  answer(operation: Operation, answer: Answer): void;
  /** This peer cannot say which keys there are. */
  treeDamaged(what: string): void;
}

const mostBytes = 256 * 1024;
/** What an entry takes beside its key and value, and a character of its key, at most. */
const entryBytes = 48;
const characterBytes = 6;
/** A page begins anew when a key that is written to has come before all others meanwhile. */
const mostTries = 8;

export class Lists {
  readonly #ports: ListPorts;
  /** Null until somebody asks for a list. */
  #keys: SortedKeys | null = null;
  #loading: Promise<SortedKeys> | null = null;
  #isLoaded = false;
  /** Pages that are asked for, and were not begun. */
  readonly #pages: (() => void)[] = [];
  /** Keys that were absent, and whose first write since then has not met its quorum: nobody knows of it yet. */
  readonly #fresh = new Set<string>();
  #isClosed = false;

  constructor(ports: ListPorts) {
    this.#ports = ports;
  }

  close(): void {
    this.#isClosed = true;
  }

  /** A write of this key has begun: it may or may not be there from now on. */
  written(key: string): void {
    if (this.#keys === null || !isData(key)) return;
    const isNew = this.#keys.add(key);
    if (isNew && this.#isLoaded) this.#fresh.add(key);
  }

  /** A quorum has this object. */
  settled({ key, value }: StoredObject): void {
    this.#fresh.delete(key);
    if (this.#keys !== null && value === null) this.#keys.delete(key);
  }

  list(operation: Operation): void {
    const wanted = readListRequest(operation.request.value);
    if (wanted === null) return operation.answer(malformed);
    const { clock } = this.#ports;
    // In a turn of its own: what throws there ends this peer, and not its node.
    this.#load().then(
      (keys) =>
        this.#inTurn(() => this.#collect(operation, { ...wanted, prefix: operation.request.key }, keys, mostTries)),
      (error: unknown) => clock.defer(() => this.#fail(operation, error)),
    );
    return undefined;
  }

  /** One page in each turn, however many are asked for at once. */
  #inTurn(run: () => void): void {
    this.#pages.push(run);
    if (this.#pages.length === 1) this.#ports.clock.defer(() => this.#nextPage());
  }

  #nextPage(): void {
    const [run] = this.#pages;
    run?.();
    this.#pages.shift();
    if (this.#pages.length > 0) this.#ports.clock.defer(() => this.#nextPage());
  }

  #fail(operation: Operation, error: unknown): void {
    operation.answer(this.#isClosed ? steppedDown : treeDamaged);
    if (!this.#isClosed) this.#ports.treeDamaged(`the keys cannot be listed: ${String(error)}`);
  }

  #load(): Promise<SortedKeys> {
    this.#loading ??= this.#read().catch((error: unknown) => {
      [this.#loading, this.#keys] = [null, null];
      throw error;
    });
    return this.#loading;
  }

  async #read(): Promise<SortedKeys> {
    const keys = new SortedKeys();
    // What is written meanwhile goes in by itself.
    this.#keys = keys;
    for (let after: string | null = null; !this.#isClosed;) {
      const leaves = await this.#ports.objects.leaves(after, keysAtOnce);
      // Deleted ones too: a key is absent for certain once a quorum of this epoch has its tombstone (PROTOCOL R17).
      for (const { key } of leaves) if (isData(key)) keys.add(key);
      const last = leaves.at(-1);
      if (last === undefined) break;
      after = last.key;
    }
    this.#isLoaded = true;
    return keys;
  }

  #collect(operation: Operation, wanted: Selection, keys: SortedKeys, triesLeft: number): void {
    const { clock, hold } = this.#ports;
    if (this.#isClosed) return operation.answer(steppedDown);
    if (clock.now() >= operation.deadline || triesLeft === 0)
      return operation.answer(unavailable("the keys of the list are written to all the time; ask again"));
    const found = new Map<string, StoredObject | null>();
    const first = this.#readPage(wanted, keys, found);
    if (first.isWhole) return this.#answer(operation, wanted, first);
    const releases: (() => void)[] = [];
    let failed: Answer | null = null;
    let open = first.keys.length;
    const finish = (): void => {
      const page = failed === null ? this.#readPage(wanted, keys, found) : null;
      for (const release of releases) release();
      if (page === null) return operation.answer(failed ?? steppedDown);
      if (page.isWhole || page.next !== "") return this.#answer(operation, wanted, page);
      return this.#collect(operation, wanted, keys, triesLeft - 1);
    };
    for (const key of first.keys) {
      const isHeld = hold(key, operation.deadline, (held, release) => {
        releases.push(release);
        if ("failed" in held) failed = held.failed;
        else found.set(key, held.object);
        open -= 1;
        if (open === 0) finish();
      });
      if (isHeld) continue;
      failed = unavailable("too many requests wait for a key of the list; ask again later");
      open -= 1;
      if (open === 0) finish();
    }
    return undefined;
  }

  #answer(operation: Operation, { unless }: Selection, page: ListPage): void {
    const isSame = unless !== undefined && unless === pageDigest(page.entries);
    const value = encodePage(isSame ? { entries: [], next: page.next, isSame } : page);
    this.#ports.answer(operation, { code: "ok", value, version: "", message: "" });
  }

  /** Reads as many keys as fit into a page. @param held what the keys have that are held. */
  #readPage(wanted: Selection, keys: SortedKeys, held: ReadonlyMap<string, StoredObject | null>): ReadPage {
    const page = { keys: [] as string[], entries: [] as ListedEntry[], next: "", isWhole: true };
    const gone: string[] = [];
    const limit = Math.min(wanted.limit, keysAtOnce);
    let bytesLeft = Math.min(mostBytes, this.#ports.maxReplyBytes());
    let hasMore = false;
    for (const key of keysOf(wanted, keys)) {
      const known = held.get(key);
      const { object, isSettled } = known === undefined ? this.#readNow(key) : { object: known, isSettled: true };
      bytesLeft -= entryBytes + characterBytes * key.length + (wanted.values ? (object?.value?.length ?? 0) : 0);
      hasMore = page.keys.length >= limit || (page.keys.length > 0 && bytesLeft < 0);
      if (hasMore) break;
      page.keys.push(key);
      page.isWhole &&= isSettled;
      if (!page.isWhole) continue;
      page.next = key;
      if (object !== null && object.value !== null)
        page.entries.push({ key, version: object.version, value: wanted.values ? this.#ports.shown(object) : null });
      else if (!this.#fresh.has(key)) gone.push(key);
    }
    for (const key of gone) keys.delete(key);
    if (page.isWhole && !hasMore) page.next = "";
    return page;
  }

  #readNow(key: string): { readonly object: StoredObject | null; readonly isSettled: boolean } {
    if (this.#fresh.has(key)) return { object: null, isSettled: true };
    const read = this.#ports.objects.read(key);
    if (read.kind === "found") return { object: read.object, isSettled: this.#ports.isSettled(read.object) };
    return { object: null, isSettled: read.kind === "absent" };
  }
}

interface ReadPage extends ListPage {
  /** All keys that fit into the page. */
  readonly keys: readonly string[];
  /** All of them are settled. Otherwise the entries end before the first one that is not, and the next page begins with that. */
  readonly isWhole: boolean;
}

const malformed: Answer = {
  code: "INVALID_ARGUMENT",
  value: null,
  version: "",
  message: "the request for a list is malformed",
};
/** Behind every key that begins with a text. */
const highest = "\u{10ffff}".repeat(256);

function* keysOf({ prefix, start, end, after, reverse }: Selection, keys: SortedKeys): Generator<string> {
  const first = (compareKeys(start, prefix) > 0 ? start : prefix) || firstUserKey;
  if (!reverse) {
    for (const key of keys.from(compareKeys(after, first) > 0 ? after : first)) {
      if (key === after) continue;
      if (!key.startsWith(prefix) || (end !== "" && compareKeys(key, end) >= 0)) return;
      yield key;
    }
    return;
  }
  const bounds = [after, end, prefix === "" ? "" : prefix + highest].filter((bound) => bound !== "");
  const bound = bounds.toSorted(compareKeys)[0] ?? null;
  for (const key of keys.before(bound)) {
    if (compareKeys(key, first) < 0) return;
    yield key;
  }
}
