/** Finds all actors of a kind, or those with a term of their index, without the machine. */
import { invalid } from "#services/rpc/arguments";
import type { CallOptions, ListOptions } from "#services/types/public-types";
import { NewerActorError } from "../errors.ts";
import { type Address, addressIn } from "../storage/keys.ts";
import { type ActorRecord, unlessExpired } from "../storage/actor-record.ts";
import { type Listed, recordOf, type Records } from "../storage/records.ts";
import { checkTerm } from "../step/terms.ts";

const readAtOnce = 32;

export interface Search extends Pick<ListOptions, "cursor"> {
  /** Returns the options of each request. */
  readonly next?: () => CallOptions;
  /** Gets the error for each record of a later release, which is then left out. */
  readonly onNewer?: ((error: NewerActorError, address: Address) => void) | undefined;
  /** The caller has the option `index`, so an empty result needs no proof that the kind is indexed. */
  readonly hasIndex?: boolean;
}

export interface Hit extends Listed {
  /** Continues the search after this actor. */
  readonly cursor: string;
}

/** Yields all actors but children, in the order of their keys. */
export async function* allActors({ store, keys }: Records, { cursor, next, onNewer }: Search): AsyncGenerator<Hit> {
  const listing = store.list({ prefix: keys.roots }, { ...next?.(), cursor });
  for await (const entry of listing) {
    const address = addressIn(entry.key);
    try {
      yield { address, record: recordOf(entry) as ActorRecord, cursor: listing.cursor };
    } catch (error) {
      if (onNewer === undefined || !(error instanceof NewerActorError)) throw error;
      onNewer(error, address);
    }
  }
}

/**
 * Yields the unexpired actors with a term, in the order of their keys.
 * @throws QuorateError INVALID_ARGUMENT for a bad term, and if the kind's actors are not indexed.
 */
export async function* actorsWithTerm(records: Records, term: string, search: Search): AsyncGenerator<Hit> {
  checkTerm(term);
  const { cursor, next, hasIndex = false } = search;
  const listing = records.store.list({ prefix: records.keys.withTerm(term) }, { ...next?.(), cursor, values: false });
  const batch: Omit<Hit, "record">[] = [];
  let isIndexed = hasIndex || cursor !== undefined;
  for await (const { key } of listing) {
    isIndexed = true;
    batch.push({ address: addressIn(key), cursor: listing.cursor });
    if (batch.length === readAtOnce) yield* readHits(records, term, batch.splice(0), search);
  }
  yield* readHits(records, term, batch, search);
  if (!isIndexed) await requireIndex(records, search);
}

async function* readHits(
  { store, keys, clock }: Records,
  term: string,
  batch: readonly Omit<Hit, "record">[],
  { next, onNewer }: Search,
): AsyncGenerator<Hit> {
  const entries = await Promise.all(batch.map(async ({ address }) => store.get(keys.actor(address), next?.())));
  for (const [at, hit] of batch.entries()) {
    try {
      const record = unlessExpired(recordOf(entries[at]), clock.wall());
      // A step may have removed the term since its key was listed.
      if (record?.terms?.includes(term) === true) yield { ...hit, record };
    } catch (error) {
      if (onNewer === undefined || !(error instanceof NewerActorError)) throw error;
      onNewer(error, hit.address);
    }
  }
}

/** A kind without an index must not look like one without matches. If no actor has a term, the first one decides. */
async function requireIndex({ store, keys, clock }: Records, { next }: Search): Promise<void> {
  if ((await store.list({ prefix: keys.index }, { ...next?.(), limit: 1, values: false }).toArray()).length > 0) return;
  for await (const entry of store.list({ prefix: keys.roots }, { ...next?.(), limit: readAtOnce })) {
    const record = unlessExpired(recordOf(entry), clock.wall());
    if (record?.terms !== undefined) return;
    if (record !== undefined)
      throw invalid("the actors of this kind are not indexed: pass the option index to durable(), and call migrateAll");
  }
}
