/** The slots, deadlines and isolation of a worker's effects. */
import { expect, it } from "vitest";
import { Deadlines, Isolation, Slots } from "#actors/worker/supervision";
import { ManualClock } from "#test/support/manual-clock";
import { VirtualClock } from "#test/support/virtual-clock";

const { signal } = new AbortController();

it("a free slot goes to the longest wait that has not given up", async () => {
  const clock = new VirtualClock();
  const slots = new Slots(clock, 1);
  const said: string[] = [];
  for (const ms of [5, 10, 100]) void slots.takeWithin(ms, signal).then((has) => said.push(`${ms} ${has}`));
  void slots.take().then(() => said.push("last"));
  for (const expected of [["5 true", "10 false"], ["100 true"], ["last"]]) {
    await clock.advance(10);
    expect([said.splice(0), slots.free]).toEqual([expected, 0]);
    slots.release();
  }
  expect(slots.free).toBe(1);
});

it("a deadline fires once, also after a jump of the time, unless it is cancelled", () => {
  const clock = new ManualClock();
  const deadlines = new Deadlines(clock);
  const fired: number[] = [];
  const [cancel] = [5, 10, 11].map((ms) => deadlines.set(ms, () => fired.push(ms)));
  cancel?.();
  clock.wallMs += 10;
  deadlines.fireOverdue();
  expect(fired).toEqual([10]);
  clock.fireAfter(1);
  deadlines.fireOverdue();
  expect(fired).toEqual([10, 11]);
});

it.each([
  [100, 100],
  [Infinity, 30_000],
])("effects of %d ms wait %i ms for one that runs alone, and it for them", async (ms, waitMs) => {
  const clock = new VirtualClock();
  const [isolation, sinceMs] = [new Isolation(clock), clock.now()];
  const starts: number[] = [];
  const effect = () =>
    new Promise<void>((resolve) => {
      starts.push(clock.now() - sinceMs);
      clock.setTimer(resolve, ms);
    });
  for (const isAlone of [false, false, true, true, false])
    void (isAlone ? isolation.alone(signal, effect) : isolation.together(effect));
  expect(isolation.isWanted).toBe(true);
  await clock.advance(200_000);
  expect([starts, isolation.isWanted]).toEqual([[0, 0, waitMs, 2 * waitMs, 3 * waitMs], false]);
});
