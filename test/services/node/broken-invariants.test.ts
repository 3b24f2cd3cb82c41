// @module-tag slow
/** A broken invariant restarts the part in which it occurs, and the node goes on (decision 0005). */
import { expect, it, onTestFinished, vi } from "vitest";
import { startTestCluster } from "#api/testing";
import { makeElectorate } from "#protocol/consensus/quorum";
import { QuorumRounds } from "#services/consensus/leader/quorum-rounds";
import { Log } from "#services/storage/log/log";
import { codeOf, patience, settings } from "#test/support/test-cluster";

/** With one node, only the restarted part can answer. `epochs` has those of the ensembles `a` and `b`. */
async function started() {
  const cluster = await startTestCluster({ nodes: 1, ensembles: ["a", "b"], settings });
  onTestFinished(() => cluster.stop());
  const store = (await cluster.connect()).ensemble("a");
  await store.put("kept", 1);
  const epochOf = (name: string) =>
    cluster
      .node("n1")
      .status()
      .peers.find(({ ensemble }) => ensemble === name)?.epoch ?? 0;
  return { store, epochOf, a: epochOf("a"), b: epochOf("b") };
}

it("a vote that is cast twice restarts its peer, and no other", async () => {
  const { store, epochOf, a, b } = await started();
  const { start } = QuorumRounds.prototype;
  const broken = vi.spyOn(QuorumRounds.prototype, "start").mockImplementationOnce(function (this: QuorumRounds, task) {
    // The further members keep the round open after the first vote.
    const electorate = makeElectorate("n1", [["n1", "n2", "n3"]], "quorum");
    const req = start.call(this, { ...task, electorate, send: () => undefined });
    for (let vote = 0; vote < 2; vote += 1) this.voteSelf(req);
    return req;
  });
  await codeOf(store.put("lost", 2));
  expect(String(broken.mock.results[0]?.value)).toContain("broken invariant: R7");
  await vi.waitUntil(() => epochOf("a") > a, patience);
  expect([(await store.get("kept"))?.value, epochOf("b")]).toEqual([1, b]);
});

it("a frame that is written out of order restarts the store with what is durable", async () => {
  const { store, epochOf, b } = await started();
  const { append } = Log.prototype;
  vi.spyOn(Log.prototype, "append").mockImplementationOnce(function (this: Log, frame) {
    const step = append.call(this, frame);
    return () => step().then(step);
  });
  await codeOf(store.put("repeated", 2));
  await vi.waitUntil(() => epochOf("b") > b, patience);
  expect((await store.get("kept"))?.value).toBe(1);
});
