/** Starts and kills at any moment: no node is ever taken for a copy of itself. Source: docs/internals/decisions/0016-identity.md. */
import { expect, it } from "vitest";
import { streamOf } from "#simulation/random";
import { Story } from "#test/verification/scenarios/story";

it.each([1, 2, 3])("a node that is killed at any moment of its start starts again (%i)", async (seed) => {
  const story = new Story(`starts ${seed}`);
  const { cluster } = story;
  const random = streamOf(seed, "kills");
  const client = story.client();
  await client.put("k", "one");
  for (let time = 0; time < 60; time += 1) {
    const name = random.pick(cluster.nodeNames);
    cluster.crash(name, random.pick([0, 0, 1, 400]));
    await story.wait(random.pick([0, 1, 300]));
    cluster.start(name);
    await story.wait(random.below(12) / 3);
  }
  await story.leader();
  expect(await client.get("k")).toBe("one");
  expect(cluster.nodeNames.filter((name) => !cluster.isUp(name))).toEqual([]);
  expect([...cluster.violations, ...story.log.filter(({ level }) => level === "error")]).toEqual([]);
});
