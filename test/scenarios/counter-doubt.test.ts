/** The advice after an unknown outcome must fit the call: `settle` cannot see a counter. */
import { expect, test } from "vitest";
import { loadLocks } from "#services/features/locks/client/calls";
import { isOf, Script } from "#test/planted/script";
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
