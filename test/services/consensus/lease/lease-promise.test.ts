/** A follower's promise never ends early. PROTOCOL R11. */
import { describe, expect, it } from "vitest";
import { LeasePromiseTimer } from "#services/consensus/lease/lease-promise";
import { VirtualClock } from "#test/support/virtual-clock";

/** Starts at 1000 with a promise until 1300. */
function promising() {
  const clock = new VirtualClock();
  const ends: string[] = [];
  const timer = new LeasePromiseTimer(clock, (id) => ends.push(`${id} at ${clock.now()}`));
  timer.promiseLease(1, 300);
  return { clock, ends, timer };
}

it.each([
  [0, "1 at 1300"],
  [50, "2 at 1300"],
  [300, "2 at 1400"],
])("is never shortened by a later promise of %i ms", async (ms, end) => {
  const { clock, ends, timer } = promising();
  await clock.advance(100);
  timer.promiseLease(2, ms);
  await clock.advance(1000);
  expect(ends).toEqual([end]);
});

it.each([
  [1100, "1 at 1300"],
  [1500, "1 at 1500"],
])("ends at the later of its own time and the heartbeats' %i", async (until, end) => {
  const [released, held] = [promising(), promising()];
  for (const { timer } of [released, held]) timer.hold();
  released.timer.release(until);
  await released.clock.advance(1000);
  for (let step = 0; step < 10; step += 1) {
    await held.clock.advance(100);
    held.timer.check(until);
  }
  expect([...released.ends, ...held.ends]).toEqual([end, end]);
});

it("has no timer while heartbeats renew it, or after it is closed", () => {
  const [held, closed] = [promising(), promising()];
  held.timer.hold();
  held.timer.promiseLease(2, 300);
  closed.timer.close();
  closed.timer.release(2000);
  expect([held.clock.armed, closed.clock.armed]).toEqual([0, 0]);
});

describe("the promise to a leader's lease", () => {
  function promised() {
    const clock = new VirtualClock();
    const ended: number[] = [];
    return { clock, ended, timer: new LeasePromiseTimer(clock, (id) => void ended.push(id)) };
  }

  it("is kept until the end that beats have promised, after they stand for no commit any more", async () => {
    const { clock, ended, timer } = promised();
    timer.promiseLease(1, 300);
    timer.hold();
    await clock.advance(1000);
    expect(ended).toEqual([]);
    timer.release(clock.now() + 200);
    await clock.advance(199);
    expect(ended).toEqual([]);
    await clock.advance(1);
    expect(ended).toEqual([1]);
  });

  it("ends when it is asked for, while beats renew it", async () => {
    const { clock, ended, timer } = promised();
    timer.promiseLease(1, 300);
    timer.hold();
    await clock.advance(400);
    timer.check(clock.now() + 1);
    expect(ended).toEqual([]);
    timer.check(clock.now());
    expect(ended).toEqual([1]);
  });
});
