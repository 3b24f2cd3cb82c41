/**
 * Answers requests for pages of a list. Each page shows one moment: it is put together in one turn. If some of its keys are not settled, all of
 * them are held first. See docs/decisions/0024-lists.md.
 */
import { isExpiring } from "#machines/protocol/expiry";
import { afterAllKeys, compareKeys, isBetween, keyAfter } from "#machines/protocol/key-order";
import {
  encodePage,
  joinPages,
  keysAtOnce,
  readListRequest,
  type ListPage,
  type ListRequest,
  type ListedEntry,
  type SpanSum,
} from "#machines/protocol/list";
import { countersStart, isData } from "#machines/protocol/lock";
import type { StoredObject } from "#machines/protocol/object";
import type { Clock, ScannedKey } from "#machines/protocol/ports";
import { afterInternalKeys, firstPlainKey } from "#machines/protocol/stored-key";
import { type Result, steppedDown, treeDamaged, unavailable } from "../../consensus/leader/results.ts";
import { type Hold, holdAll, type Operation } from "../../consensus/leader/operation.ts";
import type { PeerObjects } from "../../consensus/objects.ts";
import { InFlight } from "../../runtime/in-flight.ts";
import type { KeySlice } from "./key-slice.ts";
import type { PageCache } from "./page-cache.ts";
import { pageDigest } from "./page-digest.ts";
import type { SliceRequest } from "./range-scan.ts";

/** A request for a page. `start` and `end` include its prefix and its cursor. */
interface PageRequest extends ListRequest {
  readonly operation: Operation;
  /** In the cache. */
  readonly name: string;
}

export interface ListPorts {
  readonly clock: Clock;
  readonly epoch: number;
  readonly objects: PeerObjects;
  /** Most bytes of values in one answer. */
  maxReplyBytes(): number;
  /** Keys whose last write no quorum has yet. */
  readonly unsettled: Pick<InFlight<string, number>, "keys">;
  /** Whether the leader may answer from it, and nothing is written to its key. */
  isSettled(object: StoredObject): boolean;
  /** Whether objects of earlier epochs are settled (PROTOCOL R17). */
  isCopiedByAll(): boolean;
  readonly hold: Hold;
  readonly pages: PageCache;
  /** The value as clients see it. */
  shown(object: StoredObject): Uint8Array | null;
  /** Answers with the authority of a read. */
  answer(operation: Operation, answer: Result): void;
  repairKey(key: string): void;
  /** This peer cannot say which keys there are. */
  treeDamaged(what: string): void;
}

const maxPageBytes = 256 * 1024;
/** A page without values reads and checks them too, and others wait meanwhile. */
const maxReadBytes = 4 * 2 ** 20;
/** What an entry takes beside its key and value, and a character of its key, at most. */
const entryBytes = 48;
const characterBytes = 6;
/** A page begins anew when a key that is written to has come before all others meanwhile. */
const maxTries = 8;

export class Lists {
  readonly #ports: ListPorts;
  readonly #owner: number;
  /** Pages that are asked for. The first one is being read. */
  readonly #waiting: PageRequest[] = [];
  /** Keys that were absent, and whose first write has not met its quorum. A list need not wait for them. Null until the first list. */
  #created: InFlight<string, true> | null = null;
  #isClosed = false;

  constructor(ports: ListPorts) {
    this.#ports = ports;
    this.#owner = ports.pages.nextOwner();
  }

  close(): void {
    this.#isClosed = true;
  }

  /** The first write of an absent key has begun. */
  created(key: string): void {
    this.#created?.set(key, true);
  }

  /** A quorum has the last write of this key. */
  settled(key: string): void {
    this.#created?.delete(key);
  }

  list(operation: Operation): void {
    const asked = readListRequest(operation.request.value);
    if (asked === null) return operation.respond(malformed);
    const [start, end] = boundsOf(operation.request.key, asked);
    const { reverse, limit, values, unless, joined, spans } = asked;
    if (spans !== undefined) return this.whenLoaded(operation, () => this.#compare(operation, spans, start, end));
    this.#created ??= new InFlight();
    const name = JSON.stringify([this.#owner, start, end, reverse, limit, values, unless, joined === true]);
    if (this.#waiting.push({ ...asked, start, end, operation, name }) === 1) this.#nextPage();
    return undefined;
  }

  /** Calls `then` when the leader has seen each key of its tree. If it cannot, it answers the operation. */
  whenLoaded(operation: Operation, then: () => void): void {
    this.#ports.objects.index.whenReady(
      () => (this.#isClosed ? operation.respond(steppedDown) : then()),
      (error) => this.#fail(operation, error),
    );
  }

  /**
   * Names the spans that may differ. It settles nothing: an equal sum says only that the watch needs no news of that span.
   * A span outside the selection counts as different, because only the selection's rights were checked.
   */
  #compare(operation: Operation, spans: readonly SpanSum[], start: string, end: string): void {
    const isInside = ([after, last]: SpanSum): boolean => isBetween(after, start, end) && isBetween(last, start, end);
    const matches = spans.every(isInside) ? this.#ports.objects.index.matches(spans) : [];
    const entries = spans.flatMap(([, key], at) => (matches[at] === true ? [] : { key, version: "", value: null }));
    this.#send(operation, encodePage({ entries, next: "", isSame: true }, true));
  }

  /** One page at a time, however many are asked for at once. */
  #nextPage(): void {
    const { clock, objects } = this.#ports;
    const wanted = this.#waiting[0] as PageRequest;
    const { operation } = wanted;
    const goOn = (): void => {
      this.#waiting.shift();
      if (this.#waiting.length > 0) clock.defer(() => this.#nextPage());
    };
    const refusal = this.#refusalOf(wanted);
    const ready = refusal === null ? (this.#fromCache(wanted) ?? this.#fromBlocks(wanted)) : null;
    if (refusal !== null) operation.respond(refusal);
    if (ready !== null) this.#send(operation, ready);
    if (refusal !== null || ready !== null) return goOn();
    return objects.index.read(
      this.#sliceFor(wanted, wanted.values ? maxPageBytes : maxReadBytes),
      (slice) => {
        goOn();
        // Otherwise each scan of their range would read the whole tree.
        for (const key of slice.lost) this.#ports.repairKey(key);
        this.#collect(wanted, slice, maxTries, () => objects.index.release(slice));
      },
      (error) => {
        goOn();
        this.#fail(operation, error);
      },
    );
  }

  #fromCache({ name }: PageRequest): Uint8Array | null {
    const { objects, pages } = this.#ports;
    const page = pages.get(name);
    return page === undefined || objects.index.mayHaveChanged(page.start, page.end, page.revision) ? null : page.bytes;
  }

  #fromBlocks(wanted: PageRequest): Uint8Array | null {
    if (!wanted.values || wanted.joined !== true || wanted.unless !== undefined) return null;
    const maxBytes = Math.min(maxPageBytes, this.#ports.maxReplyBytes());
    const found = this.#ports.objects.index.readBlocks(this.#sliceFor(wanted, maxBytes));
    return found && joinPages(found.blocks, found.end === wanted.end ? "" : found.end.slice(0, -1));
  }

  #refusalOf({ operation }: PageRequest): Result | null {
    if (this.#isClosed) return steppedDown;
    return this.#ports.clock.now() < operation.deadline
      ? null
      : unavailable("the page was not read in time; ask again");
  }

  #sliceFor({ start, end, reverse, limit }: PageRequest, maxBytes: number): SliceRequest {
    const { epoch, isCopiedByAll } = this.#ports;
    return {
      ...{ start, end, reverse, limit, maxBytes },
      unsettled: () => [...this.#ports.unsettled.keys()],
      settledEpoch: () => (isCopiedByAll() ? 0 : epoch),
    };
  }

  #fail(operation: Operation, error: unknown): void {
    operation.respond(this.#isClosed ? steppedDown : treeDamaged);
    if (!this.#isClosed) this.#ports.treeDamaged(`the keys cannot be listed: ${String(error)}`);
  }

  #collect(wanted: PageRequest, slice: KeySlice, triesLeft: number, release: () => void): void {
    const { operation } = wanted;
    const end = (result: ReadPage | Result): void => {
      release();
      if ("code" in result) operation.respond(result);
      else this.#answer(wanted, result);
    };
    const refusal = this.#refusalOf(wanted) ?? (triesLeft === 0 || slice.isStale ? alwaysWritten : null);
    if (refusal !== null) return end(refusal);
    const first = this.#readPage(wanted, slice, new Map());
    if (first.isWhole) return end(first);
    return holdAll(this.#ports.hold, first.keys, operation.deadline, (held) => {
      if ("failed" in held) return end(held.failed);
      const page = this.#readPage(wanted, slice, held);
      if (!slice.isStale && (page.isWhole || page.next !== "")) return end(page);
      return this.#collect(wanted, slice, triesLeft - 1, release);
    });
  }

  #answer(wanted: PageRequest, page: ReadPage): void {
    const { unless, reverse, name, operation } = wanted;
    const isSame = unless !== undefined && unless === pageDigest(page.entries);
    const bytes = encodePage(isSame ? { entries: [], next: page.next, isSame } : page, wanted.joined === true);
    const start = reverse && page.next !== "" ? page.next : wanted.start;
    const end = !reverse && page.next !== "" ? keyAfter(page.next) : wanted.end;
    const { revision } = this.#ports.objects.index;
    if (page.isWhole && page.isStable) this.#ports.pages.set(name, { bytes, start, end, revision });
    this.#send(operation, bytes);
  }

  #send(operation: Operation, value: Uint8Array): void {
    this.#ports.answer(operation, { code: "ok", value, version: "", message: "" });
  }

  /** Reads as many keys as fit into a page. @param held what the keys have that are held. */
  #readPage(wanted: PageRequest, slice: KeySlice, held: ReadonlyMap<string, StoredObject | null>): ReadPage {
    const page = { keys: [] as string[], entries: [] as ListedEntry[], next: "", isWhole: true, isStable: true };
    const candidates = selected(slice, wanted);
    let bytesLeft = Math.min(maxPageBytes, this.#ports.maxReplyBytes());
    let slowKeys = 0;
    let readBytes = 0;
    let taken = 0;
    let withValue = 0;
    for (const found of candidates) {
      const { key } = found;
      const isCreated = this.#created?.has(key) === true;
      const known = isCreated ? null : held.get(key);
      const object = known === undefined ? (found.object ?? this.#read(key)) : known;
      const isSettled =
        known !== undefined || object === null || (object !== undefined && this.#ports.isSettled(object));
      const value = object?.value ?? null;
      // A settled tombstone takes no room, and need not be held.
      const isListed = value !== null || !isSettled;
      if (isListed) bytesLeft -= entryBytes + characterBytes * key.length + (wanted.values ? (value?.length ?? 0) : 0);
      readBytes += value?.length ?? 0;
      if (found.object === undefined) slowKeys += 1;
      const isFull = page.keys.length > 0 && (bytesLeft < 0 || readBytes > maxReadBytes);
      if (slowKeys > keysAtOnce || isFull || (isListed && withValue === wanted.limit)) break;
      // Each key that is held is read once more.
      if (page.keys.length >= keysAtOnce && !(page.isWhole && isSettled)) break;
      taken += 1;
      if (isListed) page.keys.push(key);
      if (value !== null || object === undefined) withValue += 1;
      page.isWhole &&= isSettled;
      if (!page.isWhole) continue;
      page.next = key;
      page.isStable &&= !isCreated && !isExpiring(value);
      if (object !== null && object !== undefined && value !== null)
        page.entries.push({ key, version: object.version, value: wanted.values ? this.#ports.shown(object) : null });
    }
    if (page.isWhole && taken === candidates.length) page.next = behind(slice, wanted);
    return page;
  }

  /** Null if the key is absent, undefined if it is damaged. */
  #read(key: string): StoredObject | null | undefined {
    const read = this.#ports.objects.read(key);
    return read.kind === "found" ? read.object : read.kind === "absent" ? null : undefined;
  }
}

interface ReadPage extends ListPage {
  /** The keys that fit into the page, without settled tombstones. */
  readonly keys: readonly string[];
  /** All of them are settled. Otherwise the entries end before the first one that is not, and the next page begins with that. */
  readonly isWhole: boolean;
  /** It changes only with a write. That is not so if an entry expires, or if a key's first write is under way. */
  readonly isStable: boolean;
}

const malformed: Result = {
  code: "INVALID_ARGUMENT",
  value: null,
  version: "",
  message: "the request for a list is malformed",
};
const alwaysWritten = unavailable("the keys of the list are written to all the time; ask again");

/** The keys of the slice that were asked for, in the order of the list. */
function selected(slice: KeySlice, { start, end, reverse }: PageRequest): ScannedKey[] {
  const isInside = compareKeys(start, slice.start) <= 0 && compareKeys(slice.end, end) <= 0;
  const keys = slice.keys().filter(({ key }) => isData(key) && (isInside || isBetween(key, start, end)));
  return reverse ? keys.reverse() : keys;
}

/** `next` of a page that has all keys of its slice. A range ends with `keyAfter` of a key, so the next page begins with a whole range. */
function behind(slice: KeySlice, { start, end, reverse }: PageRequest): string {
  if (reverse ? compareKeys(slice.start, start) <= 0 : slice.end === afterAllKeys || compareKeys(slice.end, end) >= 0)
    return "";
  const edge = reverse ? slice.start : slice.end.slice(0, -1);
  if (isData(edge)) return edge;
  // Keys of locks and sessions are secret. They lie between those of counters and those of users.
  return reverse ? countersStart + afterAllKeys : afterInternalKeys;
}

/** The first key that the page may have, and the first one that it may not have. */
function boundsOf(prefix: string, { start, end, after, reverse }: ListRequest): [start: string, end: string] {
  const starts = [
    start || prefix || firstPlainKey,
    countersStart,
    prefix,
    reverse || after === "" ? "" : keyAfter(after),
  ];
  const ends = [end, prefix + afterAllKeys, reverse ? after : ""].filter((bound) => bound !== "");
  return [starts.toSorted(compareKeys).at(-1) as string, ends.toSorted(compareKeys)[0] as string];
}
