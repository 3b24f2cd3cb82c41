/** Reads many places of the log with few system calls, and without holding up the event loop. */
import type { Clock } from "#protocol/ports";
import type { ReadValue, ValuePlace } from "../objects/object-codec.ts";
import { ReadBudget } from "./read-budget.ts";

/** Places that are at most this far apart are read together, because a system call costs more than copying the gap. */
const maxGapBytes = 4096;
const maxRunBytes = 256 * 1024;

type Places = readonly (ValuePlace | undefined)[];
type Found = (Buffer | undefined)[];

export class BatchedReads {
  readonly #read: ReadValue;
  /** All batches share this budget. Single reads have their own, so that their queue cannot starve a compaction. */
  readonly #budget: ReadBudget;

  /** @param pause yields to the event loop. Without a clock, it is never called. */
  constructor(read: ReadValue, pause: () => Promise<void>, clock: Pick<Clock, "now"> | undefined) {
    this.#read = read;
    this.#budget = new ReadBudget(clock && { now: () => clock.now(), defer: (run) => void pause().then(run, run) });
  }

  /** Returns the bytes of each place, or undefined if they are lost. They are views of larger buffers. */
  readAll(places: Places): Promise<Found> {
    const runs = this.#readRuns(places);
    return new Promise((resolve, reject) => {
      const resume = (): void => {
        try {
          const step = runs.next();
          if (step.done === true) resolve(step.value);
          else this.#budget.wait(this, resume);
        } catch (error) {
          reject(error as Error);
        }
      };
      resume();
    });
  }

  /** Yields whenever the budget is exhausted. An async function would resume too late for the budget to see its reads. */
  *#readRuns(places: Places): Generator<void, Found> {
    const placeAt = (at: number): ValuePlace => places[at] as ValuePlace;
    const order = [...places.keys()].filter((at) => places[at] !== undefined);
    order.sort((a, b) => placeAt(a).file - placeAt(b).file || placeAt(a).offset - placeAt(b).offset);
    const found: Found = places.map(() => undefined);
    // After a run has failed, its places are read one by one, so that a bad sector costs no other record.
    for (let first = 0, singleUntil = 0; first < order.length;) {
      if (this.#budget.isExhausted) yield;
      const { file, offset, length } = placeAt(order[first] as number);
      let end = offset + length;
      let next = first + 1;
      for (; first >= singleUntil && next < order.length; next++) {
        const place = placeAt(order[next] as number);
        if (place.file !== file || place.offset > end + maxGapBytes || end - offset >= maxRunBytes) break;
        end = Math.max(end, place.offset + place.length);
      }
      const run = this.#budget.spend(() => this.#read({ file, offset, length: end - offset }));
      if (run === undefined && next > first + 1) singleUntil = next;
      else
        for (; first < next; first++) {
          const place = placeAt(order[first] as number);
          found[order[first] as number] = run?.subarray(place.offset - offset, place.offset - offset + place.length);
        }
    }
    return found;
  }
}
