/** Finds how the leader's entries differ from those that a watch knows. Of a page without a difference only a digest travels. */
import { keysAtOnce, type ListedEntry, type ListPage } from "#machines/protocol/list";
import { pageDigest } from "../kv/page-digest.ts";
import { compareKeys } from "#machines/protocol/key-order";
import type { PageOptions, Range } from "./list.ts";

type ReadPage = (bounds: Partial<Range>, options: PageOptions) => Promise<ListPage>;

export interface Differences {
  readonly changed: readonly ListedEntry[];
  readonly gone: readonly string[];
}

const forward = { after: "", reverse: false, limit: keysAtOnce };

/** A page at a time. @param known versions by key. @param values whether changed entries come with their values. */
export async function* differencesTo(
  known: ReadonlyMap<string, string>,
  values: boolean,
  readPage: ReadPage,
): AsyncGenerator<Differences> {
  const keys = [...known.keys()].sort(compareKeys);
  let at = 0;
  let after = "";
  do {
    const expected = keys.slice(at, at + keysAtOnce).map((key) => ({ key, version: known.get(key) ?? "" }));
    const isAllNew = expected.length === 0;
    const asked = isAllNew ? { values } : { values: false, unless: pageDigest(expected) };
    const page = await readPage({}, { ...forward, after, ...asked });
    after = page.next;
    const gone = new Set<string>();
    if (page.isSame === true) at += expected.length;
    for (; at < keys.length && (after === "" || compareKeys(keys[at] ?? "", after) <= 0); at += 1)
      gone.add(keys[at] ?? "");
    const differing: ListedEntry[] = [];
    for (const entry of page.entries)
      if (known.get(entry.key) === entry.version) gone.delete(entry.key);
      else differing.push(entry);
    const changed = values && !isAllNew ? await withValues(differing, readPage) : differing;
    for (const { key } of changed) gone.delete(key);
    yield { changed, gone: [...gone] };
  } while (after !== "");
}

/** Without those that were deleted meanwhile. */
async function withValues(entries: readonly ListedEntry[], readPage: ReadPage): Promise<ListedEntry[]> {
  const pages = entries.map(({ key }) => readPage({ start: key, end: `${key}\u0000` }, { ...forward, values: true }));
  return (await Promise.all(pages)).flatMap((page) => page.entries);
}
