/** Which places of the log are read together, what a bad sector costs, and when the reads pause. */
import { expect, it } from "vitest";
import { BatchedReads } from "#services/storage/log/batched-reads";
import type { ValuePlace } from "#services/storage/objects/object-codec";
import { times } from "../trace.ts";

const at = (offset: number, length = 2, file = 1): ValuePlace => ({ file, offset, length });
const bytesAt = ({ file, offset, length }: ValuePlace) => Buffer.from(times(length, (n) => file + offset + n));

/** Returns the reads and pauses for these places, after it has checked their bytes. @param badAt an offset that cannot be read. */
async function stepsFor(places: (ValuePlace | undefined)[], { badAt = -1, readMs = 0, hasClock = true } = {}) {
  const steps: string[] = [];
  let nowMs = 50;
  const unlessBad = (place: ValuePlace) =>
    place.offset <= badAt && badAt < place.offset + place.length ? undefined : bytesAt(place);
  const read = (place: ValuePlace) => {
    steps.push(`${place.file}:${place.offset}+${place.length}`);
    nowMs += readMs;
    return unlessBad(place);
  };
  const pause = async () => void (steps.push("pause"), (nowMs += 100));
  const found = await new BatchedReads(read, pause, hasClock ? { now: () => nowMs } : undefined).readAll(places);
  expect(found.map((bytes) => bytes?.toString("hex"))).toEqual(
    places.map((place) => place && unlessBad(place)?.toString("hex")),
  );
  return steps.join(" ");
}

it("reads near places of one file together, in the order of the log, and answers in the caller's order", async () => {
  expect(await stepsFor([at(8197), at(0, 2, 2), undefined, at(4098), at(0)])).toBe("1:0+4100 1:8197+2 2:0+2");
  expect([await stepsFor([at(0, 9), at(2)]), await stepsFor([undefined])]).toEqual(["1:0+9", ""]);
});

it("ends a run at 256 KiB", async () => {
  expect(await stepsFor(times(3, (n) => at(n * 2 ** 17, 2 ** 17)))).toBe("1:0+262144 1:262144+131072");
});

it("loses only the places on a bad sector, and goes on with runs after it", async () => {
  const places = [at(0), at(10), at(20), at(9000), at(9010)];
  expect(await stepsFor(places, { badAt: 11 })).toBe("1:0+22 1:0+2 1:10+2 1:20+2 1:9000+12");
  expect(await stepsFor(places.slice(0, 2), { badAt: 5 })).toBe("1:0+12 1:0+2 1:10+2");
});

it("pauses after five milliseconds of reads, and never without a clock", async () => {
  const places = times(5, (n) => at(0, 1, n));
  const pausesWith = async (options: object) => (await stepsFor(places, options)).replaceAll(/\d:0\+1/g, "r");
  expect(await pausesWith({ readMs: 2.5 })).toBe("r r pause r r pause r");
  expect([await pausesWith({ readMs: 0.25 }), await pausesWith({ readMs: 9, hasClock: false })]).toEqual([
    "r r r r r",
    "r r r r r",
  ]);
});

it("shares the time between two pauses among concurrent batches, and rejects only the one whose read throws", async () => {
  const steps: string[] = [];
  const read = (place: ValuePlace) => {
    if (place.file === 3) throw new Error("EMFILE");
    steps.push("r");
    return bytesAt(place);
  };
  const pause = () => Promise.resolve().then(() => void steps.push("pause"));
  const reads = new BatchedReads(read, pause, { now: () => 3 * steps.length });
  const results = await Promise.allSettled(times(6, (n) => reads.readAll([at(0, 1, n)])));
  expect(steps.join(" ")).toBe("r r pause r r pause r");
  expect(results.map(({ status }) => status === "rejected")).toEqual(times(6, (n) => n === 3));
});
