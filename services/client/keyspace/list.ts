/** `keyspace.list`: merges the sorted pages of all shards. It holds one page of each, whatever the number of keys. */
import { invariant } from "#common/errors";
import type { EnsembleName } from "#protocol/identifiers";
import { compareKeys } from "#protocol/operations/key-order";
import { type ListedEntry, maxListed } from "#protocol/operations/list";
import { userKeyOf } from "#protocol/operations/stored-key";
import { encodeCursor, type ListArguments, readPage } from "../../features/lists/client/list.ts";
import type { RequestSender } from "../../rpc/requests.ts";
import { entryOf } from "../../rpc/values/entry.ts";
import type { Entry, Listing } from "../../types/public-types.ts";
import type { Directory } from "./directory.ts";

export interface KeyspaceListPorts {
  readonly requests: RequestSender;
  readonly directory: Directory;
}

/** The pages of all shards together have at most this many entries. */
const maxHeldEntries = 32_000;
/** A list with a `limit` asks each shard for twice its share and this many more, so that one page is mostly enough. */
const spareEntries = 8;

/** The place of the merge in one shard. */
interface Head {
  readonly shard: EnsembleName;
  entries: readonly ListedEntry[];
  at: number;
  /** The key after which the next page begins, or null after the last page. */
  next: string | null;
}

export function mergedListing<T>(
  keyspace: string,
  { range, first, limit, reverse, values, call }: ListArguments,
  { requests, directory }: KeyspaceListPorts,
): Listing<T> {
  let after = first;
  let pageCount = 0;
  const keyOf = ({ entries, at }: Head): string => (entries[at] as ListedEntry).key;
  const compare = (a: Head, b: Head): number => (reverse ? -1 : 1) * compareKeys(keyOf(a), keyOf(b));

  /** Reads pages until one has an entry, because a page of deleted keys is empty. @returns false at the shard's end. */
  const refill = async (head: Head, remaining: number, shards: number): Promise<boolean> => {
    const share = Math.min(maxHeldEntries, 2 * remaining) / shards + (remaining < maxHeldEntries ? spareEntries : 0);
    const size = Math.min(remaining, maxListed, Math.ceil(share));
    while (head.next !== null) {
      const options = { after: head.next, reverse, values, limit: size, first: head.next === first };
      const { entries, next } = await readPage(requests, head.shard, range, options, call);
      invariant(
        next === "" || next !== head.next || entries.length === 0,
        "a page with entries advances its shard's cursor",
      );
      head.entries = entries;
      head.at = 0;
      head.next = next === "" ? null : next;
      pageCount += 1;
      if (entries.length > 0) return true;
    }
    return false;
  };

  async function* entries(): AsyncGenerator<Entry<T>, void> {
    // Each iteration of the listing starts from the beginning.
    after = first;
    pageCount = 0;
    if (limit === 0) return;
    const all = await directory.use(keyspace, call, async (shards) => {
      const heads = shards.map((shard): Head => ({ shard, entries: [], at: 0, next: first }));
      await Promise.all(heads.map((head) => refill(head, limit, shards.length)));
      return heads;
    });
    const heap = all.filter((head) => head.entries.length > 0).sort(compare);
    for (let remaining = limit - 1; heap.length > 0; remaining -= 1) {
      const head = heap[0] as Head;
      const { key: stored, version, value } = head.entries[head.at] as ListedEntry;
      const key = userKeyOf(stored);
      after = stored;
      yield value === null ? { key, value: undefined as T, version } : entryOf<T>(keyspace, key, value, version);
      if (remaining === 0) return;
      head.at += 1;
      // No later key may be yielded before this shard has answered, because its next key could precede it.
      if (head.at === head.entries.length && !(await refill(head, remaining, all.length))) {
        heap[0] = heap.at(-1) as Head;
        heap.pop();
      }
      siftDown(heap, compare);
    }
  }

  return {
    get cursor() {
      return encodeCursor(after, range, reverse);
    },
    get isConsistent() {
      return pageCount <= 1;
    },
    [Symbol.asyncIterator]: entries,
    toArray: async () => {
      const all: Entry<T>[] = [];
      for await (const entry of entries()) all.push(entry);
      return all;
    },
  };
}

/** Restores the order of a binary heap whose root has changed. */
function siftDown<Item>(heap: Item[], compare: (a: Item, b: Item) => number): void {
  const root = heap[0] as Item;
  for (let at = 0, child = 1; child < heap.length; at = child, child = 2 * at + 1) {
    if (child + 1 < heap.length && compare(heap[child + 1] as Item, heap[child] as Item) < 0) child += 1;
    if (compare(heap[child] as Item, root) >= 0) return;
    heap[at] = heap[child] as Item;
    heap[child] = root;
  }
}
