/** Finds all actors of a kind, or those with a term of their index, without the machine. */
import { QuorateError } from "#common/errors";
import { formatArgument } from "#services/rpc/arguments";
import type { CallOptions, ListOptions } from "#services/types/public-types";
import { describeActor, NewerActorError } from "../errors.ts";
import { type Address, addressIn } from "../storage/keys.ts";
import { type ActorRecord, ifStarted, unlessExpired } from "../storage/actor-record.ts";
import { type Listed, recordOf, type Records } from "../storage/records.ts";
import { readSeal } from "../storage/seal.ts";
import { checkTerm } from "../step/terms.ts";

const readAtOnce = 32;

export interface Search extends Pick<ListOptions, "cursor" | "limit"> {
  /** Returns the options of each request. */
  readonly next?: () => CallOptions;
  /** Gets the error for each record of a later release, which is then left out. */
  readonly onNewer?: ((error: NewerActorError, address: Address) => void) | undefined;
  /** The caller has made sure that the index lacks no actor with the term. */
  readonly isChecked?: boolean;
}

export interface Hit extends Listed {
  /** Continues the search after this actor. */
  readonly cursor: string;
}

/** Yields all actors but children, in the order of their keys. */
export async function* allActors({ store, keys }: Records, search: Search): AsyncGenerator<Hit> {
  const { cursor, limit, next, onNewer } = search;
  const listing = store.list({ prefix: keys.roots }, { ...next?.(), cursor, limit });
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
 * @throws QuorateError INVALID_ARGUMENT for a bad term, and if an actor is not indexed.
 */
export async function* actorsWithTerm(records: Records, term: string, search: Search): AsyncGenerator<Hit> {
  checkTerm(term);
  const { cursor, next, isChecked = false } = search;
  if (!isChecked) await requireIndex(records, term, search);
  const listing = records.store.list({ prefix: records.keys.withTerm(term) }, { ...next?.(), cursor, values: false });
  const batch: Omit<Hit, "record">[] = [];
  for await (const { key } of listing) {
    batch.push({ address: addressIn(key), cursor: listing.cursor });
    if (batch.length === readAtOnce) yield* readHits(records, term, batch.splice(0), search);
  }
  yield* readHits(records, term, batch, search);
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

const sealed = new WeakSet<Records>();

/** Without the function `index`, a caller can only tell whether each actor is indexed at all. */
async function requireIndex(records: Records, term: string, search: Search): Promise<void> {
  if (sealed.has(records)) return;
  if ((await readSeal(records, search.next?.()))?.isComplete === true) sealed.add(records);
  else await hasAllTerms(records, term, search, () => undefined);
}

/**
 * Reads the actors, and returns whether each is stored with its current terms. If the search's `limit` leaves some
 * unread, one with other terms stands for them, whatever the term.
 * @param termsOf returns undefined if it cannot compute them.
 * @throws QuorateError INVALID_ARGUMENT or ACTOR_MISMATCH if a search for `term` could miss an actor.
 */
export async function hasAllTerms(
  records: Records,
  term: string,
  { next, limit }: Search,
  termsOf: (actor: Listed) => readonly string[] | undefined,
): Promise<boolean> {
  let outdated: Listed | undefined;
  let count = 0;
  for await (const hit of allActors(records, { ...(next && { next }), limit, onNewer: () => (count += 1) })) {
    count += 1;
    if (ifStarted(hit.record, records.clock.wall()) === undefined) continue;
    const stored = hit.record.terms;
    const missing = (termsOf(hit) ?? stored ?? [term]).filter((one) => stored?.includes(one) !== true);
    if (missing.includes(term)) throw couldMiss(hit, term);
    // An actor that is not indexed can get a term from a process that does not store it.
    if (stored === undefined || missing.length > 0) outdated ??= hit;
  }
  if (outdated !== undefined && count === limit) throw couldMiss(outdated, term);
  return outdated === undefined;
}

function couldMiss({ address, record: { terms } }: Listed, term: string): QuorateError {
  const why = terms === undefined ? "is not indexed" : "is indexed under the terms of other code";
  return new QuorateError(
    terms === undefined ? "INVALID_ARGUMENT" : "ACTOR_MISMATCH",
    `${describeActor(address)} ${why}, so a search for ${formatArgument(term)} could miss an actor: call migrateAll in a process with the option index`,
  );
}
