/** A resize waits for the earlier calls of its semaphore, and later calls wait for it. */
import { expect, it } from "vitest";
import { CallOrder } from "#services/features/locks/client/call-order";
import { VirtualClock } from "#test/support/virtual-clock";

it.each([
  [[], 2],
  [[1], 2],
  [[0, 1], 3],
  [[0, 1, 3], 3],
  [[0, 1, 2], 4],
  [[0, 1, 2, 3], 5],
])("of two claims, two resizes and a claim, the end of %j lets the first %i go", async (ended, count) => {
  const order = new CallOrder();
  const turns = [order.claim(), order.claim(), order.resize(), order.resize(), order.claim()];
  const ready: number[] = [];
  for (const [at, turn] of turns.entries()) void turn.ready.then(() => ready.push(at));
  for (const at of ended) turns[at]?.end();
  await new VirtualClock().settle();
  expect(ready.toSorted((a, b) => a - b)).toEqual([0, 1, 2, 3, 4].slice(0, count));
});
