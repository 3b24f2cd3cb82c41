/** When a node collects garbage. Source: docs/internals/STORAGE.md, "Memory". */
import fc from "fast-check";
import { expect, it } from "vitest";
import { collectorFor } from "#api/wiring/garbage-collector";
import { MemorySpace } from "#services/storage/space/memory-space";

/** A process whose live objects and garbage are given in percent of its limit. */
function processOf(live: number, garbage = 0) {
  const limitBytes = 2 ** 30;
  const state = { live, garbage, collections: 0, nowMs: 0 };
  const usedBytes = () => (limitBytes * (state.live + state.garbage)) / 100;
  const gauge = new MemorySpace({ limitBytes: () => limitBytes, usedBytes, isShared: () => false });
  const collect = () => Object.assign(state, { garbage: 0, collections: state.collections + 1 });
  gauge.listen(collectorFor(gauge, { now: () => state.nowMs }, collect));
  const rest = (seconds: number): void => {
    for (let second = 0; second < seconds; second += 1) {
      state.nowMs += 1000;
      gauge.tick();
    }
  };
  return { state, gauge, rest };
}

it("an idle process with room for keys gets no collection after one that has freed nothing", () => {
  fc.assert(
    fc.property(fc.integer({ min: 63, max: 85 }), fc.nat(20), (live, garbage) => {
      const { state, gauge, rest } = processOf(live, garbage);
      rest(600);
      fc.pre(!gauge.isFull);
      expect(state.collections).toBeGreaterThanOrEqual(1);
      expect(state.collections).toBeLessThanOrEqual(garbage === 0 ? 1 : 2);
    }),
  );
});

it("growth causes a collection again", () => {
  const { state, rest } = processOf(80);
  rest(600);
  state.garbage = 4;
  rest(1);
  expect(state).toMatchObject({ garbage: 0, collections: 2 });
});

it("a full node takes keys again when its idle application has let go of its objects", () => {
  const { state, gauge, rest } = processOf(95);
  rest(600);
  expect(gauge.isFull).toBe(true);
  Object.assign(state, { live: 50, garbage: 45 });
  rest(12);
  expect(gauge.isFull).toBe(false);
});
