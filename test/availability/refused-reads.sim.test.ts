/** A read that a new leader has refused must not wait for its earlier request, which went to the dead leader. */
import { expect, test } from "vitest";
import { maxPauseMs } from "#services/rpc/discovery/locator";
import { SeededRandom } from "#simulation/random";
import { burst, put, steady } from "../releases/same-work/streams.mjs";
import { putMs } from "./bounds.mjs";
import { plain } from "./hard-worlds.mjs";
import { RunningWorld } from "./running-world.mjs";
import * as sources from "./sources.ts";

const patient = { timeoutMs: 20_000 };

test.each([1, 2, 3, 4, 5, 6, 7, 8])("open gets follow the first put within one pause, with seed %i", async (seed) => {
  const random = new SeededRandom(seed);
  // These failovers outlast the second after which a read searches for another leader.
  const world = { ...plain, seed, roundTripMs: random.pick([60, 80]), fsyncMs: random.pick([5, 20, 50]) };
  const run = new RunningWorld(sources, world);
  await run.begin();
  // The next leader refuses all requests until it has completed this commit.
  await run.complete(1, ({ store }) => store.transaction(async (tx) => ["a", "b"].forEach((key) => tx.put(key, 1))));
  run.cluster.crash((await run.roles()).leader, 600_000);
  const gets = run.record(burst(random.pick([1, 20]), ({ store }, n) => store.get(`${n}`, patient)));
  const puts = run.record(steady(20, 5, put(1, patient)), [run.bystander]);
  await run.wait(10_000);
  const servesAtMs = Math.min(...puts.filter(({ code }) => code === undefined).map(({ endedMs }) => endedMs));
  expect(servesAtMs).toBeLessThan(5000);
  expect(gets.filter(({ code }) => code !== undefined)).toEqual([]);
  expect(Math.max(...gets.map(({ endedMs }) => endedMs)) - servesAtMs).toBeLessThan(1.5 * maxPauseMs + putMs(world));
});
