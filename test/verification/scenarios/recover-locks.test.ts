/** A recovery can lose grants and releases, so it ends the sessions that were open before it. */
import "#services/features/locks/client/locks";
import { expect, test } from "vitest";
import { internalsOf } from "#services/cluster/client-internals";
import { beginStory, type SerialClient, type Story } from "./story.ts";

/** Runs `work` while n3 is down, and then recovers the ensemble on n3. */
async function withoutN3<T>(s: Story, client: SerialClient, work: () => Promise<T>): Promise<T> {
  await s.wait(500);
  s.cluster.crash("n3");
  const result = await s.settle(work());
  for (const node of ["n1", "n2"]) s.cluster.crash(node);
  s.cluster.start("n3");
  await s.wait(1000);
  await s.settle(client.client.api.admin.recover("demo", "n3"));
  return result;
}

test("a lock whose release is lost becomes free, although its client goes on", async () => {
  const s = beginStory("recover: a lost release");
  const alice = s.client();
  const first = await s.settle(alice.ensemble.acquire("job"));
  await withoutN3(s, alice, () => first.release());
  const second = await s.settle(alice.ensemble.acquire("job", { timeoutMs: 30_000 }));
  expect(second.fencingToken).toBeGreaterThan(first.fencingToken);
});

test("the holder of a lock whose grant is lost gets LOCK_LOST", async () => {
  const s = beginStory("recover: a lost grant");
  const alice = s.client();
  await alice.put("before", "the loss");
  const lock = await withoutN3(s, alice, () => alice.ensemble.acquire("job"));
  await s.until("the holder knows", () => lock.signal.aborted);
  expect(lock.signal.reason).toMatchObject({ code: "LOCK_LOST", message: expect.stringContaining("recovered") });
});

test("an idle session outlives the raised epoch of a restore, but not a recovery after it", async () => {
  const s = beginStory("recover: an idle session");
  const alice = s.client();
  const session = await s.settle(alice.ensemble.session({ ttlMs: 60_000 }));
  await s.settle(internalsOf(alice.client.api.admin).raiseEpoch("demo", 2 ** 28));
  await s.settle((await s.settle(alice.ensemble.acquire("job", { session }))).release());
  await s.settle(session.renew());
  expect([s.epochOf(await s.leader()) > 2 ** 28, session.signal.aborted]).toEqual([true, false]);
  await withoutN3(s, alice, async () => undefined);
  await s.settle(session.renew());
  expect(session.signal.reason).toMatchObject({ code: "LOCK_LOST", message: expect.stringContaining("recovered") });
});
