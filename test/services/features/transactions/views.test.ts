/** A commit completes although the members that it was first sent to have been replaced. */
import { expect, it } from "vitest";
import { encodeCommit } from "#protocol/operations/commit";
import { LeaderHarness } from "../../consensus/leader-harness.ts";

it("a commit needs no quorum of a view that has been replaced", async () => {
  const x = new LeaderHarness();
  const value = encodeCommit({ checks: [], writes: [{ key: "k", value: Uint8Array.of(1) }] });
  x.submit("commit", "k", { value, timeoutMs: 60_000 });
  await x.clock.settle();
  x.leader.changeViews([["a", "d", "e"]]);
  for (let second = 0; second < 10 && x.ended.length === 0; second += 1) {
    await x.clock.advance(1000);
    await x.ack("d");
  }
  expect(x.said()).toEqual(["commit:ok"]);
});
