/** The operations of one key begin in their order, one at a time. PROTOCOL R2. */
import { expect, it } from "vitest";
import { KeyQueues } from "#services/consensus/leader/key-queues";

const upTo = (length: number): number[] => Array.from({ length }, (_, n) => n);

function queued(count: number, endsAtOnce = (_: number) => false) {
  const begun: number[] = [];
  const queues: KeyQueues<number> = new KeyQueues((operation, queue) => {
    begun.push(operation);
    if (endsAtOnce(operation)) queues.done(queue);
  });
  for (const operation of upTo(count)) queues.add("k", operation, Infinity);
  return { queues, begun, queue: queues.get("k")! };
}

it("begins each operation of a long queue when the one before has ended", () => {
  const { queues, begun, queue } = queued(300, (n) => n % 2 === 1);
  for (let count = 1; count < 300; count += 2) {
    expect([begun.length, queues.isBusy("k"), queues.hasWaiting("k")]).toEqual([count, true, true]);
    queues.done(queue);
  }
  expect([begun, queues.isIdle, queues.isBusy("k")]).toEqual([upTo(300), true, false]);
});

it("limits the waiting operations of each key alone", () => {
  const { queues, begun, queue } = queued(3);
  expect([queues.add("k", 3, 2), queues.add("other", 4, 2)]).toEqual([false, true]);
  queues.done(queue);
  expect([queues.add("k", 5, 2), queues.add("k", 6, 2), begun]).toEqual([true, false, [0, 4, 1]]);
  expect([queues.hasWaiting("other"), queues.add("other", 7, 0)]).toEqual([false, true]);
});

it("keeps a retained key until both its operation and its chain have ended", () => {
  const { queues, begun, queue } = queued(2);
  queue.isRetained = true;
  queues.done(queue);
  expect(begun).toEqual([0]);
  queues.done(queue);
  expect([begun, queues.hasWaiting("k")]).toEqual([[0, 1], false]);
});

it("gives up only waiting operations, and keeps the order of the others", () => {
  const { queues, queue } = queued(7);
  queues.done(queue);
  expect([3, 2].map((wanted) => queues.takeNext(queue, (n) => n === wanted))).toEqual([undefined, 2]);
  expect(queues.takeWaiting((n) => n % 2 === 1)).toEqual([3, 5]);
  expect([queues.clear(), queues.isIdle]).toEqual([[4, 6], true]);
  queues.add("k", 7, 1);
  queues.done(queue);
  expect(queues.isBusy("k")).toBe(true);
});
