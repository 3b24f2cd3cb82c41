/** Counts the actors of a kind, and lists them in pages. */
import { idOf } from "#actors/storage/keys";
import { actorsOf, addressesBelow, failingAddresses } from "#actors/calls/overview";
import { statePaths, stateText } from "#actors/storage/actor-record";
import type { Records } from "#actors/storage/records";
import { systemClock } from "#api/wiring/system-ports";
import { toError } from "#common/realms";
import { pause } from "#common/waits";
import type { ChartDefinition } from "#visualizer/chart/definition";
import { type Standing, standingOf } from "#visualizer/cluster/actor-standing";
import { type ActorCensus, type ActorFilter, type ActorRow, actorsPerPage } from "#visualizer/cluster/actor-views";

export interface ActorQuery {
  readonly filter: ActorFilter;
  /** The path of a state, or empty for all. */
  readonly state: string;
  /** A part of the id. */
  readonly text: string;
  /** A term of the index, or empty for all. */
  readonly index: string;
  readonly page: number;
}

/** Further actors are counted, but not listed. */
const maxRows = 250_000;
/** A count that takes longer is shown while it grows. */
const firstWaitMs = 500;
/** A count rests this many times as long as it took, so that an open page uses a fifth of the time at most. */
const restFactor = 4;
const minRestMs = 1000;
/** A count stops if no page has asked for it for this long. */
const abandonedMs = 10_000;

/** One pass over all actors of a kind, or over those with a term. */
class Count {
  readonly states = new Map<string, { count: number; crashed: number }>();
  readonly statuses = { active: 0, done: 0, error: 0, stopped: 0 };
  readonly rows: ActorRow[] = [];
  /** The active paths for each `ActorRow.state`. */
  readonly paths = new Map<string, readonly string[]>();
  readonly ended: Promise<void>;
  readonly beganAt = systemClock.now();
  total = 0;
  error: Error | undefined;
  /** The time at which the next pass may begin. It is undefined while this one runs. */
  nextAt: number | undefined;
  askedAt = systemClock.now();
  isAbandoned = false;
  isOutdated = false;
  isIndexed = false;

  constructor(records: Records, term: string | undefined) {
    this.ended = this.#run(records, term)
      .catch((error: unknown) => void (this.error = toError(error)))
      .then(() => {
        const now = systemClock.now();
        this.nextAt = this.isAbandoned ? now : now + Math.max(minRestMs, restFactor * (now - this.beganAt));
      });
  }

  get isComplete(): boolean {
    return this.nextAt !== undefined && !this.isAbandoned && this.error === undefined;
  }

  get hasRested(): boolean {
    return this.nextAt !== undefined && (this.isOutdated || systemClock.now() >= this.nextAt);
  }

  async #run(records: Records, term: string | undefined): Promise<void> {
    for await (const { id, record } of actorsOf(records, () => (this.total += 1), term)) {
      this.total += 1;
      this.isAbandoned = this.total % 1000 === 0 && systemClock.now() - this.askedAt > abandonedMs;
      if (this.isAbandoned) return;
      const { status, value, at } = record;
      const state = stateText(value);
      const paths = statePaths(value);
      this.statuses[status] += 1;
      this.isIndexed ||= record.terms !== undefined;
      this.paths.set(state, paths);
      if (this.rows.length < maxRows) this.rows.push({ id, status, state, atMs: at });
      for (const path of paths) {
        const tally = this.states.get(path) ?? { count: 0, crashed: 0 };
        this.states.set(path, tally);
        tally[status === "error" ? "crashed" : "count"] += 1;
      }
    }
    // An actor that is stuck without a failure has been idle for longest.
    this.rows.sort((a, b) => Number(a.status === "done") - Number(b.status === "done") || a.atMs - b.atMs);
  }
}

/** The passes of one kind or term. All pages share them, and see the last complete one while the next one runs. */
export class Census {
  #current: Count | undefined;
  #complete: Count | undefined;

  async read(
    records: Records,
    query: ActorQuery,
    chart: ChartDefinition | undefined,
  ): Promise<Omit<ActorCensus, "due" | "oldestDueMs" | "chartVersion">> {
    const idsOf = (addresses: readonly string[]): Set<string> => new Set(addresses.map(idOf));
    const [count, failing, dropped] = await Promise.all([
      this.#latest(records, query.index === "" ? undefined : query.index),
      failingAddresses(records, maxRows).then(idsOf),
      addressesBelow(records, [records.keys.dropLists], maxRows).then(idsOf),
    ]);
    const { filter, state, text } = query;
    const standings = new Map(Array.from(count.paths, ([name, paths]) => [name, chart && standingOf(chart, paths)]));
    const standing = (row: ActorRow): Standing | undefined =>
      row.status === "active" ? standings.get(row.state) : undefined;
    const passes = (row: ActorRow): boolean =>
      filter === "failing"
        ? failing.has(row.id)
        : filter === "dropped"
          ? dropped.has(row.id)
          : filter === "all" || filter === row.status || filter === standing(row);
    const countOf = (wanted: Standing): number => count.rows.filter((row) => standing(row) === wanted).length;
    const matches = count.rows.filter(
      (row) =>
        passes(row) && row.id.includes(text) && (state === "" || count.paths.get(row.state)?.includes(state) === true),
    );
    const page = Math.max(0, Math.min(query.page, Math.ceil(matches.length / actorsPerPage) - 1));
    const sizeOf = (ids: ReadonlySet<string>): number =>
      query.index === "" ? ids.size : count.rows.filter(({ id }) => ids.has(id)).length;
    return {
      states: Array.from(count.states, ([path, tally]) => ({ path, ...tally })),
      totals: {
        ...count.statuses,
        all: count.total,
        failing: sizeOf(failing),
        dropped: sizeOf(dropped),
        erred: countOf("erred"),
        outdated: countOf("outdated"),
      },
      isComplete: count === this.#complete,
      isIndexed: count.isIndexed || query.index !== "",
      ageMs: systemClock.now() - count.beganAt,
      unlisted: count.total - count.rows.length,
      rows: matches
        .slice(page * actorsPerPage, (page + 1) * actorsPerPage)
        .map((row) => ({ ...row, isFailing: failing.has(row.id), ...(standing(row) && { standing: standing(row) }) })),
      page,
      matches: matches.length,
    };
  }

  /** Lets the next pass begin without a rest, because an operator waits to see a change. */
  hurry(): void {
    if (this.#current !== undefined) this.#current.isOutdated = true;
  }

  async #latest(records: Records, term: string | undefined): Promise<Count> {
    if (this.#current?.isComplete === true) this.#complete = this.#current;
    if (this.#current === undefined || this.#current.hasRested) this.#current = new Count(records, term);
    const current = this.#current;
    current.askedAt = systemClock.now();
    await pause(systemClock, firstWaitMs, undefined, current.ended);
    if (current.error !== undefined) throw current.error;
    if (current.isComplete) this.#complete = current;
    return this.#complete ?? current;
  }
}
