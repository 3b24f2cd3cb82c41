/** The pacer of the deliveries of watches. */
import { expect, test } from "vitest";
import { Pacer } from "#services/runtime/pacer";
import { VirtualClock } from "#test/support/virtual-clock";

test("a pacer runs its first task at once, and then keeps its rate", async () => {
  const clock = new VirtualClock();
  const ran: number[] = [];
  const pacer = new Pacer<number>(clock, { perMs: 0.1, maxBurst: 1, maxTokens: 1 }, (task) => ran.push(task));
  for (const task of [1, 2, 3]) pacer.add(task);
  expect(ran).toEqual([1]);
  await clock.advance(15);
  expect(ran).toEqual([1, 2]);
});
