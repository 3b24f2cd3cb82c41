/** An addition whose outcome is in doubt can be repeated safely. */
import { expect, test } from "vitest";
import { loadLocks } from "#services/features/locks/client/calls";
import { isOf, Script } from "#test/verification/planted/script";
import { beginStory } from "./story.ts";

test("an unanswered addition advises the option once, and an unanswered put advises settle", async () => {
  await loadLocks();
  const s = beginStory("counter in doubt");
  const alice = s.client();
  await alice.put("k", "first");
  new Script(s.cluster).lose({ holding: isOf("response") });
  await expect(s.settle(alice.ensemble.counter("c").add())).rejects.toThrow(/may be later: an addition .* once$/);
  await expect(alice.put("k", "second")).rejects.toThrow("settle the key");
});

const dayMs = 24 * 3600 * 1000;

test.each([-400, 400])("a leader whose clock is wrong by %i days counts no id twice", async (days) => {
  await loadLocks();
  const s = beginStory("counter and clock");
  const { ensemble, client } = s.client();
  const leader = await s.leader();
  const add = (once?: string) => s.settle(ensemble.counter("c").add(1, once === undefined ? {} : { once }));
  await add("before");
  s.cluster.jumpWall(leader, days * dayMs);
  await add();
  await add("meanwhile");
  expect(await add("before")).toBe(1);
  s.cluster.jumpWall(leader, -days * dayMs);
  expect(await add("meanwhile")).toBe(3);
  s.cluster.jumpWall(leader, 1.1 * dayMs);
  client.clock.jumpWall(1.1 * dayMs);
  expect(await add("before")).toBe(4);
});
