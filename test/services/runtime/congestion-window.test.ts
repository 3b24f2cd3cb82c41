/** The size of the congestion window on modelled links. test/verification/scenarios/control.sim.test.ts has it in whole clusters. */
import { expect, test } from "vitest";
import { CongestionWindow, firstBytes, maxWindowBytes } from "#services/runtime/congestion-window";

const bytes = 10_000;

/** Fills the window, and lets each request be answered after those before it have crossed the link. */
function roundTrips(window: CongestionWindow, count: number, { bytesPerMs = Infinity, distanceMs = 1, heldMs = 0 }) {
  for (let round = 0; round < count; round += 1)
    for (let flightBytes = bytes, last = window.bytes + bytes; flightBytes <= last; flightBytes += bytes)
      window.replied({ bytes, flightBytes }, distanceMs + flightBytes / bytesPerMs + heldMs, 5000, heldMs);
  return window.bytes;
}

test.each([1, 100, 800])("opens fully in one round trip on a wide link of %i ms", (distanceMs) => {
  expect(roundTrips(new CongestionWindow(), 1, { distanceMs })).toBe(maxWindowBytes);
});

test.each([500, 1000, 5000])("settles at a queue of 500 ms on a link of %i bytes a millisecond", (bytesPerMs) => {
  expect(roundTrips(new CongestionWindow(), 10, { bytesPerMs }) / bytesPerMs).toBeCloseTo(500, -2);
});

test("falls within one round trip when the link narrows, and opens again", () => {
  const window = new CongestionWindow();
  roundTrips(window, 1, {});
  expect(roundTrips(window, 1, { bytesPerMs: 1000 })).toBeCloseTo(500_000, -5);
  expect(roundTrips(window, 1, {})).toBe(maxWindowBytes);
});

test("does not take the time at the receiver for a queue", () => {
  expect(roundTrips(new CongestionWindow(), 5, { heldMs: 3000 })).toBe(maxWindowBytes);
});

test("grows slowly after a queue while the receiver holds the requests, so that admitted calls still end in time", () => {
  const window = new CongestionWindow();
  roundTrips(window, 1, {});
  const settled = roundTrips(window, 10, { bytesPerMs: 2500 });
  const growth = roundTrips(window, 1, { heldMs: 500 }) / settled;
  expect([growth > 1, growth <= 9 / 8]).toEqual([true, true]);
});

test("holds back a call with a short timeout only after it has met a queue", () => {
  const window = new CongestionWindow();
  expect([window.limitFor(2500), window.limitFor(2499)]).toEqual([firstBytes, maxWindowBytes]);
  window.unanswered(100_000);
  expect([window.limitFor(2500), window.limitFor(2499)]).toEqual([25_000, 25_000]);
});

test("does not take the transfer time of a large value for the distance", () => {
  const window = new CongestionWindow();
  for (let n = 0; n < 10; n += 1) window.replied({ bytes: 500_000, flightBytes: 500_000 }, 3000);
  expect(window.bytes).toBeLessThan(500_000);
});
