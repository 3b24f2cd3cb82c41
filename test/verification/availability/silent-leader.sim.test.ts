/** Followers notice a dead leader within four fsyncs, although some of their writes have taken two. */
import { expect, test } from "vitest";
import { put, steady } from "../../releases/same-work/streams.mjs";
import { noticesMs } from "./bounds.mjs";
import { plain } from "./hard-worlds.mjs";
import { RunningWorld } from "./running-world.mjs";
import * as sources from "./sources.ts";

// Each minute the nodes store the ages of their directories, and such a write has an fsync beside that of the log.
test.each([55, 60, 62, 64, 66])("a leader dies %i s after its start, beside slow and busy disks", async (seconds) => {
  const world = { ...plain, seed: seconds, nodes: 5, isFormed: true, fsyncMs: 1 };
  const fsyncMs = 1000;
  const run = new RunningWorld(sources, world);
  const { cluster } = run;
  await run.begin();
  await run.wait(40_000 - cluster.nowMs);
  run.setFsync(fsyncMs);
  run.offer(steady(2, seconds - 40, put(100, { timeoutMs: 20_000 })));
  await run.wait(1000 * seconds - cluster.nowMs);
  const { leader, follower } = await run.roles();
  const stateOf = () =>
    cluster
      .node(follower)
      .status()
      .peers.find(({ ensemble }) => ensemble === "demo").state;
  expect(stateOf()).toBe("following");
  cluster.crash(leader, 600_000);
  await run.wait(noticesMs.silence({ fsyncMs }));
  expect(stateOf()).not.toBe("following");
});
