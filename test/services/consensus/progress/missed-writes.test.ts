/** A follower lacks writes until an exchange that began after them is complete. PROTOCOL R28. */
import { expect, it, vi } from "vitest";
import { MissedWrites } from "#services/consensus/progress/missed-writes";
import { VirtualClock } from "#test/support/virtual-clock";

function fetching(req: number) {
  const [clock, fetch] = [new VirtualClock(), vi.fn()];
  const missed = new MissedWrites({ clock, fetch });
  missed.note(6, req);
  missed.exchangeBegan(6);
  return { clock, missed, state: () => [missed.lacksWrites, fetch.mock.calls.length] };
}

it("fetches nothing and sets no timer if no put was missed", () => {
  const { clock, missed, state } = fetching(0);
  missed.exchangeCompleted(0);
  expect([...state(), clock.armed]).toEqual([false, 0, 0]);
});

it("has a missed put after the next exchange, also if the leader names it again", async () => {
  const { clock, missed, state } = fetching(1);
  expect(state()).toEqual([true, 1]);
  missed.exchangeCompleted(0);
  await clock.advance(1000);
  expect([missed.note(6, 1), ...state()]).toEqual([2, false, 1]);
});

it.each([
  [0, true],
  [8, true],
  [9, false],
])("misses put 8 during an exchange that was offered at %i, and lacks it: %s", (offeredReq, lacks) => {
  const { missed } = fetching(7);
  missed.note(6, 8);
  missed.note(6, 3);
  missed.exchangeCompleted(offeredReq);
  expect(missed.lacksWrites).toBe(lacks);
});

it("pauses for a second between two exchanges", async () => {
  const { clock, missed, state } = fetching(7);
  missed.exchangeCompleted(0);
  missed.note(6, 8);
  await clock.advance(999);
  expect(state()).toEqual([true, 1]);
  await clock.advance(1);
  missed.note(6, 9);
  expect(state()).toEqual([true, 3]);
});

it("does not apply the ids of one leader to the next", () => {
  const { missed } = fetching(70);
  missed.exchangeCompleted(90);
  expect(missed.note(7, 2)).toBe(1);
  missed.exchangeCompleted(0);
  expect(missed.lacksWrites).toBe(true);
  missed.exchangeBegan(8);
  missed.exchangeCompleted(0);
  expect([missed.lacksWrites, missed.note(8, 0)]).toEqual([false, 1]);
});
