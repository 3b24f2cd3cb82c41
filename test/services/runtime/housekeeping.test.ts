/** The rounds of a node's chores. Source: docs/internals/STORAGE.md. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { burstBytes, calmRoundMs, Housekeeping, urgentRoundMs } from "#services/runtime/housekeeping";
import { VirtualClock } from "#test/support/virtual-clock";

it.each([
  ["calm", 10],
  ["urgent", 40],
] as const)("with a chore that is %s, all run %i times in 10 s on one timer", async (mood, count) => {
  const clock = new VirtualClock();
  const housekeeping = new Housekeeping(clock, calmRoundMs);
  let rounds = 0;
  const ends = [housekeeping.add(() => mood), housekeeping.add(() => (rounds++, "calm"))];
  await clock.advance(1000);
  rounds = 0;
  await clock.advance(10_000);
  expect([rounds, clock.armed]).toEqual([count, 1]);
  for (const end of ends) end();
  housekeeping.wrote(burstBytes);
  expect(clock.armed).toBe(0);
});

it("no burst meets gauges that are older than an urgent round, and no rounds come closer than that", async () => {
  const write = fc.tuple(fc.nat(1500), fc.nat(2 * burstBytes));
  await fc.assert(
    fc.asyncProperty(fc.array(write, { minLength: 10 }), async (writes) => {
      const clock = new VirtualClock();
      const housekeeping = new Housekeeping(clock, calmRoundMs);
      let ranAtMs = clock.now();
      let unseenBytes = 0;
      housekeeping.add(() => {
        expect(clock.now() - ranAtMs).toBeGreaterThanOrEqual(urgentRoundMs);
        ranAtMs = clock.now();
        unseenBytes = 0;
        return "calm";
      });
      for (const [pauseMs, bytes] of writes) {
        unseenBytes += bytes;
        housekeeping.wrote(bytes);
        await clock.advance(pauseMs);
        expect(clock.now() - ranAtMs).toBeLessThan(urgentRoundMs + (unseenBytes < burstBytes ? calmRoundMs : 0));
      }
    }),
  );
});
