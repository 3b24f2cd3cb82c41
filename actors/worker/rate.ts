/**
 * Shares the rate of one effect between all workers, as a sliding window in one key. A worker reserves turns before it
 * claims jobs. They count as if they began at the last permitted moment, until the worker stores when they did. So
 * neither a slow claim nor a dead worker lets more than `limit` attempts begin within `perMs`.
 */
import type { Call } from "../storage/call.ts";
import type { PacedLane } from "../storage/keys.ts";
import type { Rate } from "../step/policy.ts";
import type { Records } from "../storage/records.ts";
import { untilUncontested } from "../storage/shared-key.ts";

/** A turn that has not begun after this time is void. */
export const turnMs = 10_000;
/** Turns are reserved this early, so that the time of that commit does not lower the rate. */
const leadMs = 200;
/** A worker looks this often whether another has given turns back. */
const pollMs = 250;
const maxWaitMs = 30_000;
const maxUses = 100;

/** Says that `count` attempts have begun at `at` or earlier. This is a released format. */
interface Use {
  at: number;
  count: number;
  /** The name of the grant, until its worker has stored what it has used. */
  readonly grant?: string;
}

/** Permits `count` attempts to begin between two times of the wall clock. Its holder notes those that do. */
export interface Grant {
  readonly name: string;
  readonly count: number;
  readonly from: number;
  readonly until: number;
  begun: number;
  lastBegunAt: number;
}

export class RateWindow {
  readonly #records: Records;
  readonly #key: string;
  readonly #rate: Rate;
  /** The grants that may be stored as open. They include those whose commit had an unknown outcome. */
  #open: Grant[] = [];

  constructor(records: Records, lane: PacedLane, rate: Rate) {
    this.#records = records;
    this.#key = records.keys.rate(lane);
    this.#rate = rate;
  }

  /** Stores what the earlier grants have used. Their turns must not begin afterwards. */
  async close(call: Call): Promise<void> {
    if (this.#open.length > 0) await this.reserve(0, call);
  }

  /** Like `close`, and returns a grant for up to `wanted` turns, or else the milliseconds until the next try. */
  reserve(wanted: number, call: Call): Promise<Grant | number> {
    const { store, clock } = this.#records;
    return untilUncontested(this.#records, call, async () => {
      const entry = await store.get(this.#key, call.next());
      const stored = Array.isArray(entry?.value) ? (entry.value as Use[]) : [];
      const now = clock.wall();
      const corrected = stored.map((use) => this.#corrected(use, now));
      const uses = merged(corrected.filter(({ at, count }) => count > 0 && at + this.#rate.perMs > now));
      const { from, free } = nextRoom(uses, this.#rate, now);
      const grant = wanted > 0 && from <= now + leadMs ? this.#newGrant(Math.min(wanted, free), from) : undefined;
      this.#open = this.#open.filter(({ until }) => until + this.#rate.perMs > now);
      if (grant !== undefined) {
        uses.push({ at: grant.until, count: grant.count, grant: grant.name });
        this.#open.push(grant);
      }
      if (grant !== undefined || corrected.some((use, index) => use !== stored[index]))
        await store.atomic().check(this.#key, entry?.version).put(this.#key, uses).commit(call.next());
      this.#open = grant === undefined ? [] : [grant];
      const mayReturn = uses.some((use) => use.grant !== undefined && use.at > now);
      return grant ?? Math.min(from - leadMs - now, mayReturn ? pollMs : maxWaitMs);
    });
  }

  #newGrant(count: number, from: number): Grant {
    return { name: this.#records.drawName(), count, from, until: from + turnMs, begun: 0, lastBegunAt: from };
  }

  #corrected(use: Use, now: number): Use {
    const own = this.#open.find(({ name }) => name === use.grant);
    // The clock has whole milliseconds, so the attempt may have begun up to one later.
    if (own !== undefined) return { at: own.lastBegunAt + 1, count: own.begun };
    // A time from a fast clock would stop the effect in all workers until that time.
    return use.at > now + 2 * turnMs ? { at: now + turnMs, count: use.count } : use;
  }
}

/** Returns the first time at which the window has room, and for how many attempts. The uses are sorted by time. */
function nextRoom(uses: readonly Use[], { limit, perMs }: Rate, now: number): { from: number; free: number } {
  let free = limit - uses.reduce((sum, { count }) => sum + count, 0);
  let from = now;
  for (const { at, count } of uses) {
    if (free > 0) break;
    free += count;
    from = at + perMs;
  }
  return { from, free };
}

/** Sorts the uses, and bounds the number of closed ones. The one whose turns that delays least joins the next. */
function merged(uses: readonly Use[]): Use[] {
  const byTime = (a: Use, b: Use): number => a.at - b.at;
  const sorted = uses.filter(({ grant }) => grant === undefined).sort(byTime);
  while (sorted.length > maxUses) {
    const costs = sorted.map((use, index) => ((sorted[index + 1]?.at ?? Infinity) - use.at) * use.count);
    const index = costs.indexOf(Math.min(...costs));
    const [earlier, later] = sorted.slice(index) as [Use, Use];
    sorted.splice(index, 2, { at: later.at, count: earlier.count + later.count });
  }
  return [...sorted, ...uses.filter(({ grant }) => grant !== undefined)].sort(byTime);
}
