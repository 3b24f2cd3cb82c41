/** RING_RULES.md, "Guarantees": the first reply of `command` has seen what `read` sees. */
import fc from "fast-check";
import { expect, it } from "vitest";
import type { RingReply } from "#protocol/ring/ring-messages";
import { resultsOf } from "#services/ring/client/ring-results";
import { attemptHandler, isAllowed } from "../../../docs/examples/rate-limiter/limiter.ts";
import { form } from "./simulated-ring.ts";

/** `lag` makes n1 miss a write, which no handoff repairs. It then stops n3, so that each quorum needs n1. */
async function withLaggard() {
  const formed = await form();
  const { rules } = formed.cluster.network;
  const lag = async (write: () => Promise<unknown>): Promise<void> => {
    formed.cluster.crash("n1");
    await formed.run(write);
    rules.add({ pick: { kinds: ["ringAsk"] }, act: "lose" });
    formed.cluster.start("n1");
    await formed.pass(3000);
    formed.cluster.crash("n3");
  };
  return { ...formed, lag };
}

it.each([
  ["a first write", undefined, "new"],
  ["a later write", "old", "new"],
  ["a deletion", "old", undefined],
])("a replica that has missed %s comes last, although it replies first", async (_, before, after) => {
  const { cluster, ring, run, lag } = await withLaggard();
  cluster.onVnodeProbe = ({ node, value }) =>
    node === "n1" ? value : new Promise((resolve) => cluster.at(cluster.nowMs + 50, () => resolve(value)));
  if (before !== undefined) await run(() => ring.put("k", before, { w: 3 }));
  await lag(() => (after === undefined ? ring.delete("k") : ring.put("k", after)));
  const replies = await run(() => ring.command("k", "probe"));
  expect(replies.map(({ result }) => result)).toEqual([after, before]);
  const answers = await run(() => ring.get("k"));
  for (const { node, stamp } of replies) expect(stamp).toEqual(answers.find((one) => one.node === node)?.stamp);
});

it("the rate limiter follows a raised limit that one replica has missed", async () => {
  const { cluster, api, run, lag } = await withLaggard();
  const handlers = new Map(cluster.nodeNames.map((name) => [name, attemptHandler(0, Infinity)]));
  cluster.onVnodeProbe = (request) => handlers.get(request.node)?.(request);
  const ring = api.ring<number>("b");
  // Simulated nodes register their handler under the name `probe`.
  const limits: typeof ring = { ...ring, command: (key) => ring.command(key, "probe") };
  await lag(() => limits.put("k", 1));
  expect(await run(() => isAllowed(limits, "k"))).toBe(true);
  expect(await run(() => isAllowed(limits, "k"))).toBe(false);
});

it.each([
  { n: 1, w: 1, pw: 1 },
  { n: 3, w: 1, pw: 1 },
  { n: 3, w: 2, pw: 2 },
])("a former owner's result comes first while the new owner lacks the key: %j", async (counts) => {
  const { cluster, api, run, pass } = await form();
  const { n, w } = counts;
  const ring = api.ring("b", counts);
  const keys = Array.from({ length: 40 }, (_, index) => `k${index}`);
  await run(() => Promise.all(keys.map((key) => ring.put(key, key, { w: n, pw: n }))));
  let emptyRuns = 0;
  cluster.onVnodeProbe = ({ value }) => {
    if (value === undefined) return void (emptyRuns += 1);
    return new Promise((resolve) => cluster.at(cluster.nowMs + 50, () => resolve(value)));
  };
  cluster.network.rules.add({ pick: { kinds: ["ringAsk"], to: ["n4"] }, act: "lose" });
  cluster.admit("n4");
  await pass(5000);
  const replies = await run(() => Promise.all(keys.map((key) => ring.command(key, "probe"))));
  expect(emptyRuns).toBeGreaterThan(0);
  expect(replies.map(([first]) => first?.result)).toEqual(keys);
  for (const some of replies) expect(some).toHaveLength(w);
});

const met = { end: "met", partitions: 64, missing: [], message: "", hasUnansweredAttempt: false } as const;

it("of any replies, a caller gets w, and the newest of all first", () => {
  const drawnReply = fc.record({
    node: fc.constantFrom("n1", "n2", "n3"),
    fallback: fc.boolean(),
    incomplete: fc.boolean(),
    ms: fc.nat(3),
  });
  fc.assert(
    fc.property(fc.array(drawnReply, { minLength: 3 }), fc.integer({ min: 1, max: 3 }), (drawn, w) => {
      const replies = drawn.map(({ ms, ...place }, partition): RingReply => {
        const stamp = ms === 0 ? null : { ms, count: 0, writer: "c" };
        return { ...place, partition, body: { kind: "result", value: new Uint8Array(), stamp } };
      });
      const results = resultsOf("k", { ...met, replies }, w);
      const times = results.map(({ stamp }) => stamp?.ms ?? 0);
      expect(times).toHaveLength(w);
      expect(times[0]).toBe(Math.max(...drawn.map(({ ms }) => ms)));
      expect(times).toEqual(times.toSorted((one, other) => other - one));
      const nodeCount = new Set(drawn.map(({ node }) => node)).size;
      expect(new Set(results.map(({ node }) => node)).size).toBe(Math.min(w, nodeCount));
    }),
  );
});
