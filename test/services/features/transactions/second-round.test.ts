/** The keys of a commit reach the disk with the leader's next write, unless an operation waits for one of them. */
import { expect, it, vi } from "vitest";
import { commitRecordKey, encodeCommit } from "#protocol/operations/commit";
import { LeaderHarness } from "../../consensus/leader-harness.ts";

/** Runs a commit of the keys `a` and `b` up to its response. `meanwhile` runs during the round of its record. */
async function commit(meanwhile: (harness: LeaderHarness) => unknown = () => undefined) {
  const harness = new LeaderHarness();
  const persist = vi.spyOn(harness.storage, "persist");
  const writes = ["a", "b"].map((key) => ({ key, value: Uint8Array.of(1) }));
  harness.submit("commit", "", { value: encodeCommit({ checks: [], writes }) });
  await harness.clock.settle();
  await harness.ack();
  meanwhile(harness);
  await harness.ack();
  expect(harness.said()).toEqual(["commit:ok"]);
  const storedKeys = () =>
    persist.mock.calls
      .map(([batch]) =>
        batch.objects.flatMap(({ object }) => (object.key === commitRecordKey ? [] : object.key)).join(),
      )
      .filter((keys) => keys !== "");
  return { harness, storedKeys };
}

it("stores them in one batch with the next write", async () => {
  const { harness, storedKeys } = await commit();
  expect(storedKeys()).toEqual([]);
  await harness.put("c");
  expect(storedKeys()).toEqual(["a,b,c"]);
});

it("stores them when a read of one arrives", async () => {
  const { harness, storedKeys } = await commit();
  harness.submit("get", "b");
  await harness.clock.settle();
  expect(storedKeys()).toEqual(["a,b"]);
});

it("stores them at once if a read was already waiting", async () => {
  const { storedKeys } = await commit((harness) => harness.submit("get", "b"));
  expect(storedKeys()).toEqual(["a,b"]);
});
