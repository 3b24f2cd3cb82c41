/** A subscription passes on pushed changes in order and once each, and reports a gap (GUARANTEES W1 and W2). */
import { expect, it } from "vitest";
import { internalsOf } from "#services/cluster/client-internals";
import { rangeOf } from "#services/features/lists/client/selector";
import { Subscription } from "#services/features/watches/client/subscription";
import { clientOf, serving } from "../../locks/clients.ts";

/** Returns a subscription that starts after the count 10 of epoch 2, and a function that pushes changes to it. */
async function subscribe(maxHeld = Infinity) {
  const { ports } = internalsOf(clientOf(await serving(), "reader").client);
  const told: (number | "gap")[] = [];
  const subscription = new Subscription(
    ports,
    { ensemble: "demo", range: rangeOf(), maxHeld },
    { receive: ({ count }) => void told.push(count), gap: () => void told.push("gap"), fail: () => undefined },
  );
  subscription.startAfter({ epoch: 2, count: 10 });
  const change = { type: "change", ensemble: "demo", id: subscription.id, key: "k", version: "2.1" } as const;
  const push = (counts: readonly number[], epoch = 2): void => {
    for (const count of counts)
      ports.watches.receive({ ...change, epoch, count, position: count, isDeleted: true, value: null });
  };
  return { subscription, told, push };
}

it("reports a missing change, and goes on in order if it was only late", async () => {
  const { subscription, told, push } = await subscribe();
  subscription.pass();
  push([10, 11, 11, 13, 12, 13]);
  push([14], 1);
  expect([told, subscription.hasGap]).toEqual([[11, "gap", 12, 13], false]);
});

it("holds changes back, and passes them on only up to the given count", async () => {
  const { subscription, told, push } = await subscribe();
  push([13, 11, 13, 12]);
  expect([told, subscription.hasGap]).toEqual([[], false]);
  subscription.pass(12);
  expect([told, subscription.held.length]).toEqual([[11, 12], 1]);
});

it("has a gap after it has dropped a change, until a renewal covers that change", async () => {
  const { subscription, told, push } = await subscribe(2);
  push([11, 12, 13]);
  expect([subscription.held.length, subscription.hasGap]).toEqual([2, true]);
  subscription.startAfter({ epoch: 2, count: 13 });
  subscription.pass();
  push([14]);
  expect(told).toEqual([14]);
});

it("takes a change of a later epoch for a gap, and passes it on after a renewal in that epoch", async () => {
  const { subscription, told, push } = await subscribe();
  subscription.pass();
  push([11], 3);
  subscription.startAfter({ epoch: 3, count: 10 });
  subscription.pass();
  expect(told).toEqual(["gap", 11]);
});
