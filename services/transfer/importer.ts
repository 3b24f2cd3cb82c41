/** Compares staged entries with an ensemble, and writes them. */
import { isDeepStrictEqual } from "node:util";
import { toCodedError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import type { Entry } from "../types/public-types.ts";
import type { Store } from "../client/stores.ts";
import { formatArgument } from "../rpc/arguments.ts";
import { asDecoded, encodeValue, isEncoded } from "../rpc/values/values.ts";
import { type ProgressSink, repeat, type Timing } from "../backup/job.ts";
import type { SourceEntry } from "./source.ts";
import type { StagedEntries } from "./staged-entries.ts";
import { toTagged } from "./tagged-json.ts";
import { WriteProbe } from "./write-probe.ts";

/** What happens to a key that exists with another value. */
export type ExistingKeys = "refuse" | "replace" | "skip";

export type ImportCounts = Record<"created" | "replaced" | "skipped" | "unchanged", number>;
type Outcome = keyof ImportCounts;

export interface ImportPlan {
  readonly counts: ImportCounts;
  /** The first few keys whose value would be replaced. */
  readonly conflicts: readonly string[];
  /** For each entry of each batch, 1 if its key did not exist. */
  readonly absent: readonly Uint8Array[];
}

/** The state of one entry across the attempts to write it. */
interface EntryWrite {
  readonly entry: SourceEntry;
  readonly wasAbsent: boolean;
  /** The outcome of a write that got no answer, if it was applied. */
  unanswered?: "created" | "replaced";
}

export interface Destination extends Timing {
  readonly store: Store;
  readonly existing: ExistingKeys;
  readonly warn: (text: string) => void;
}

const shownConflicts = 5;

/** Counts what an import would do, and fails if the nodes would refuse it. It writes nothing. */
export async function planImport(staged: StagedEntries, to: Destination, progress: ProgressSink): Promise<ImportPlan> {
  const counts = { created: 0, replaced: 0, skipped: 0, unchanged: 0 };
  const conflicts: string[] = [];
  const absent: Uint8Array[] = [];
  const isEmpty = await isKnownEmpty(to);
  const probe = new WriteProbe(to.store, to);
  for (const batch of staged.batches()) {
    await probe.add(batch);
    const outcomes = await Promise.all(
      batch.map(async (entry) => {
        if (hasExpired(entry, to)) return "skipped";
        return isEmpty
          ? "created"
          : repeat(to, async (call) => outcomeOf(entry, await to.store.get(entry.key, call), to));
      }),
    );
    absent.push(Uint8Array.from(outcomes, (outcome) => Number(outcome === "created")));
    for (const [index, outcome] of outcomes.entries()) {
      counts[outcome] += 1;
      if (outcome === "replaced" && conflicts.length < shownConflicts)
        conflicts.push((batch[index] as SourceEntry).key);
    }
    progress.add(batch.length);
  }
  await probe.finish();
  return { counts, conflicts, absent };
}

/** If the ensemble is empty, the plan need not read each key. */
async function isKnownEmpty({ store, timeoutMs }: Destination): Promise<boolean> {
  try {
    return (await store.list({}, { limit: 1, values: false, timeoutMs }).toArray()).length === 0;
  } catch (error) {
    // A user with rights for only some keys may not list all of them.
    if (toCodedError(error).code === "FORBIDDEN") return false;
    throw error;
  }
}

/** @throws QuorateError that says how many keys have been written. */
export async function writeImport(
  staged: StagedEntries,
  to: Destination,
  progress: ProgressSink,
  absent: ImportPlan["absent"] = [],
  onSkipped: (key: string) => void = () => undefined,
): Promise<ImportCounts> {
  const counts = { created: 0, replaced: 0, skipped: 0, unchanged: 0 };
  let batchIndex = 0;
  for (const batch of staged.batches()) {
    const writes = batch.map((entry, index): EntryWrite => ({ entry, wasAbsent: absent[batchIndex]?.[index] === 1 }));
    batchIndex += 1;
    const results = await Promise.allSettled(writes.map((one) => repeat(to, () => write(one, to))));
    for (const [index, result] of results.entries()) {
      if (result.status === "fulfilled") counts[result.value] += 1;
      if (result.status === "fulfilled" && result.value === "skipped") onSkipped((batch[index] as SourceEntry).key);
    }
    const failures = results.flatMap((result, index) =>
      result.status === "rejected" ? [{ ...(writes[index] as EntryWrite), cause: result.reason as unknown }] : [],
    );
    const inDoubt = failures.filter(({ unanswered }) => unanswered !== undefined);
    const failure = inDoubt[0] ?? failures[0];
    if (failure !== undefined) throw unfinished(failure.entry, failure.cause, counts, inDoubt.length);
    progress.add(batch.length);
  }
  return counts;
}

/**
 * A write begins with `create`, so that a key which another client has written since the plan is replaced only if the
 * user allows it.
 */
async function write(state: EntryWrite, to: Destination): Promise<Outcome> {
  const { store, existing, timeoutMs } = to;
  const { entry, wasAbsent } = state;
  const { key, value } = entry;
  if (hasExpired(entry, to)) return "skipped";
  try {
    await store.create(key, value, { timeoutMs, ...expiryOf(entry, to) });
    return "created";
  } catch (error) {
    const { code } = toCodedError(error);
    if (code === "UNKNOWN_OUTCOME") state.unanswered ??= "created";
    if (code !== "PRECONDITION_FAILED") throw error;
  }
  const present = await store.get(key, { timeoutMs });
  // An equal value stems from the unanswered write, unless that was a `create` of a key which the plan had found.
  if (state.unanswered === "created" && !wasAbsent) delete state.unanswered;
  if (state.unanswered === "created" && present !== undefined && isSame(entry, present)) return "created";
  const outcome = outcomeOf(entry, present, to);
  if (outcome === "unchanged") return state.unanswered ?? outcome;
  if (outcome === "created") return write(state, to);
  if (outcome !== "replaced") return outcome;
  if (existing === "refuse") throw new QuorateError("PRECONDITION_FAILED", "another client has written it meanwhile");
  try {
    await store.put(key, value, { timeoutMs, ...expiryOf(entry, to) });
  } catch (error) {
    if (toCodedError(error).code === "UNKNOWN_OUTCOME") state.unanswered = "replaced";
    throw error;
  }
  return outcome;
}

/** The time that an entry has waited for its write counts against a TTL that was running in the source. */
function expiryOf({ ttlMs, endMs }: SourceEntry, { clock }: Timing): { readonly ttlMs?: number } {
  if (ttlMs === undefined) return {};
  return { ttlMs: endMs === undefined ? ttlMs : Math.max(1, Math.ceil(endMs - clock.now())) };
}

function hasExpired({ endMs = Infinity }: SourceEntry, { clock, warn }: Destination): boolean {
  if (clock.now() < endMs) return false;
  warn("some entries have expired during the import, and count as skipped");
  return true;
}

function outcomeOf(entry: SourceEntry, present: Entry<unknown> | undefined, { existing }: Destination): Outcome {
  if (present === undefined) return "created";
  // `--replace` also starts the expiry again, because the stored entry may have had another TTL.
  if (isSame(entry, present) && !(existing === "replace" && entry.ttlMs !== undefined)) return "unchanged";
  return existing === "skip" ? "skipped" : "replaced";
}

/**
 * The remaining time of an expiry changes by itself, so only its presence is compared. The tagged form makes two
 * invalid dates equal.
 */
function isSame({ key, value, ttlMs }: SourceEntry, present: Entry<unknown>): boolean {
  const isExpiryAlike = (ttlMs === undefined) === (present.expiresInMs === undefined);
  // A large value is decoded only if the stored one is as large, because its objects may not fit into the heap.
  if (isEncoded(value) && value.length !== encodeValue(present.value, Infinity).length) return false;
  return isExpiryAlike && isDeepStrictEqual(toTagged(asDecoded(value, key)), toTagged(present.value));
}

/** The arguments were accepted and data may have been written, so the code is never INVALID_ARGUMENT. */
function unfinished(
  { key }: SourceEntry,
  cause: unknown,
  { created, replaced }: ImportCounts,
  inDoubt: number,
): QuorateError {
  const { code, message } = toCodedError(cause);
  const written = created + replaced;
  const count =
    inDoubt === 0
      ? `${written} entries`
      : `between ${written} and ${written + inDoubt} entries, as ${inDoubt} got no answer`;
  return new QuorateError(
    inDoubt > 0 ? "UNKNOWN_OUTCOME" : code === "INVALID_ARGUMENT" ? "CONFIG" : code,
    `the import stopped at the key ${formatArgument(key)}: ${message}. ` +
      `It has written ${count}: remove the cause, and repeat the command`,
    { cause },
  );
}
