/** Reads many places of the log with few system calls, and without holding up the event loop. */
import type { Clock } from "#machines/protocol/ports";
import type { ReadValue, ValuePlace } from "../objects/object-codec.ts";

/** Places that are at most this far apart are read together, because a system call costs more than copying the gap. */
const maxGapBytes = 4096;
const maxRunBytes = 256 * 1024;
/** A read from the page cache takes microseconds, and one from the disk may take milliseconds. So pauses go by time. */
const maxBusyMs = 2;

export class BatchedReads {
  readonly #read: ReadValue;
  readonly #pause: () => Promise<void>;
  readonly #clock: Pick<Clock, "now"> | undefined;

  /** @param pause yields to the event loop. Without a clock, it is never called. */
  constructor(read: ReadValue, pause: () => Promise<void>, clock: Pick<Clock, "now"> | undefined) {
    this.#read = read;
    this.#pause = pause;
    this.#clock = clock;
  }

  /** Returns the bytes of each place, or undefined if they are lost. They are views of larger buffers. */
  async readAll(places: readonly (ValuePlace | undefined)[]): Promise<(Buffer | undefined)[]> {
    const placeAt = (at: number): ValuePlace => places[at] as ValuePlace;
    const order = [...places.keys()].filter((at) => places[at] !== undefined);
    order.sort((a, b) => placeAt(a).file - placeAt(b).file || placeAt(a).offset - placeAt(b).offset);
    const found = places.map((): Buffer | undefined => undefined);
    let sinceMs = this.#clock?.now() ?? 0;
    // After a run has failed, its places are read one by one, so that a bad sector costs no other record.
    for (let first = 0, singleUntil = 0; first < order.length;) {
      const { file, offset, length } = placeAt(order[first] as number);
      let [end, next] = [offset + length, first + 1];
      for (; first >= singleUntil && next < order.length; next++) {
        const place = placeAt(order[next] as number);
        if (place.file !== file || place.offset > end + maxGapBytes || end - offset >= maxRunBytes) break;
        end = Math.max(end, place.offset + place.length);
      }
      const run = this.#read({ file, offset, length: end - offset });
      if (run === undefined && next > first + 1) singleUntil = next;
      else
        for (; first < next; first++) {
          const place = placeAt(order[first] as number);
          found[order[first] as number] = run?.subarray(place.offset - offset, place.offset - offset + place.length);
        }
      if ((this.#clock?.now() ?? 0) - sinceMs < maxBusyMs) continue;
      await this.#pause();
      sinceMs = this.#clock?.now() ?? 0;
    }
    return found;
  }
}
