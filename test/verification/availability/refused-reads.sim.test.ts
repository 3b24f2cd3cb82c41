/** A new leader serves nothing until it has completed the last commit. The reads that it cannot hold must not fill its link meanwhile. */
import { expect, test } from "vitest";
import { burst } from "../../releases/same-work/streams.mjs";
import { plain } from "./hard-worlds.mjs";
import { RunningWorld } from "./running-world.mjs";
import * as sources from "./sources.ts";

const commit = ({ store }) => store.transaction(async (tx) => ["a", "b"].forEach((key) => tx.put(key, 1)));
const get = ({ store }, n) => store.get(`${n}`, { timeoutMs: 5000 });

test.each([1, 3, 4, 5])("3,000 open gets survive a failover on a slow link, with seed %i", async (seed) => {
  const run = new RunningWorld(sources, { ...plain, seed, clients: 20, mbit: 3, roundTripMs: 20, fsyncMs: 200 });
  await run.begin();
  await run.complete(1, commit);
  run.cluster.crash((await run.roles()).leader, 600_000);
  const gets = run.offer(burst(3000, get), run.clients);
  await run.wait(9000, () => gets.open === 0);
  expect([gets.latenciesMs.length, gets.errors]).toEqual([3000, {}]);
});
