/**
 * Lists a span of which a watch knows no key. A writer can append keys faster than pages arrive, so a plain listing
 * might never end. But the watch gets those writes pushed, and needs only what was there before them.
 */
import { afterAllKeys, isBetween, keyAfter } from "#protocol/operations/key-order";
import { type ListedEntry, type ListPage, maxListed } from "#protocol/operations/list";
import { isData } from "#protocol/operations/lock";
import type { Change } from "#protocol/operations/watch";
import type { PageOptions } from "../../lists/client/list.ts";
import type { Range } from "../../lists/client/selector.ts";
import { pushedVersions } from "./pushed-changes.ts";

export type ReadPage = (bounds: Partial<Range>, options: PageOptions) => Promise<ListPage>;

export interface Listing {
  readonly readPage: ReadPage;
  /** Whether the entries include their values. */
  readonly values: boolean;
  /** The changes that have arrived since the catch-up began. The list grows meanwhile. */
  readonly pushed: readonly Change[];
}

/** The keys from `after` (exclusive) to `last` (inclusive). An empty string means no bound. */
export interface Bounds {
  readonly after: string;
  readonly last: string;
}

/** Without values a page has room for more keys, and a first page does not end at a key that is being written. */
const behindWriter = { values: false, first: true };

/**
 * Yields the entries in key order, page by page.
 * @param isBehindWriter whether most entries of the page before were also pushed.
 */
export async function* newEntries(
  span: Bounds,
  listing: Listing,
  isBehindWriter = false,
): AsyncGenerator<readonly ListedEntry[]> {
  const { readPage, values, pushed } = listing;
  const { last } = span;
  let { after } = span;
  let follows = isBehindWriter;
  for (;;) {
    const pushedBefore = pushed.length;
    const options = { after, reverse: false, limit: maxListed, values, ...(follows && behindWriter) };
    const { entries, next } = await readPage(last === "" ? {} : { end: keyAfter(last) }, options);
    yield values && follows ? await withValues(entries, listing) : entries;
    if (next === "") return;
    after = next;
    follows = 2 * pushedVersions(pushed, entries).filter(Boolean).length > entries.length;
    const isAhead = ({ key }: Change): boolean => isData(key) && isBetween(key, keyAfter(next), last || afterAllKeys);
    const writer = follows ? pushed.slice(pushedBefore).findLast(isAhead) : undefined;
    if (writer !== undefined) return yield* overtake({ after, last }, writer.key, listing);
  }
}

/** Reads the page after a writer's newest key first. The span before that key no longer grows. */
async function* overtake(
  { after, last }: Bounds,
  newest: string,
  listing: Listing,
): AsyncGenerator<readonly ListedEntry[]> {
  const beyond = newEntries({ after: newest, last }, listing, true);
  const early = await beyond.next();
  // Yield an empty page, so that the watch can renew itself between two requests.
  yield [];
  yield* newEntries({ after, last: newest }, listing, true);
  if (early.done !== true) yield early.value;
  yield* beyond;
}

/** Reads the values of the entries, unless they were pushed. An entry that was deleted meanwhile is omitted. */
export async function withValues(
  entries: readonly ListedEntry[],
  { readPage, pushed }: Listing,
): Promise<ListedEntry[]> {
  const arrived = pushedVersions(pushed, entries);
  const options = { after: "", reverse: false, limit: 1, values: true };
  const reads = entries.map(
    async ({ key }, at) => arrived[at] ?? (await readPage({ start: key, end: keyAfter(key) }, options)).entries,
  );
  return (await Promise.all(reads)).flat();
}
