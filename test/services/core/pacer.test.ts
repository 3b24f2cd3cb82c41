import { expect, it } from "vitest";
import { Pacer } from "#services/runtime/pacer";
import { VirtualClock } from "#test/support/virtual-clock";

it("a pacer runs a burst in steps, then keeps its pace, in order", async () => {
  const clock = new VirtualClock();
  const ran: number[] = [];
  const pacer = new Pacer<number>(clock, { perMs: 1, maxBurst: 100, maxTokens: 500 }, (task) => void ran.push(task));
  const tasks = Array.from({ length: 1000 }, (_, n) => n);
  for (const task of [...tasks, 200]) pacer.add(task);
  expect(ran).toHaveLength(100);
  await clock.advance(100);
  expect(ran).toEqual(tasks.slice(0, 600));
  pacer.clear();
  await clock.advance(1000);
  expect(ran).toHaveLength(600);
});
