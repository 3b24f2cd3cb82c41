/** The renewals that have waited for a new leader come before its first lists. */
import { expect, test } from "vitest";
import { burst, steady } from "../../releases/same-work/streams.mjs";
import { connect } from "../../releases/same-work/virtual-cluster.mjs";
import { plain } from "./hard-worlds.mjs";
import { RunningWorld } from "./running-world.mjs";
import * as sources from "./sources.ts";

test.each([1, 2])("short sessions survive a failover during lists of large values (%i)", async (seed) => {
  const run = new RunningWorld(sources, { ...plain, seed, roundTripMs: 20 });
  await run.begin();
  const { cluster } = run;
  await run.complete(256, ({ store }, n) => store.put(`${n % 4}/${n}`, "x".repeat(20_000), { timeoutMs: 60_000 }));
  const sessions = [];
  await run.complete(20, async ({ store }) => sessions.push(await store.session({ ttlMs: 3000 })), [run.bystander]);
  const listers = [0, 1, 2].map((n) => connect(cluster, `lister${n}`));
  await run.complete(3, ({ store }) => store.get("sized"), listers);
  await run.wait(2000);
  cluster.network.limits = { clients: { delayMs: 0, mbit: 20 } };
  run.offer(steady(10, 10, ({ store }, n) => store.put(`small/${n}`, n)));
  await run.wait(100);

  cluster.crash(cluster.leader(), 60_000);
  const list = ({ store }, n) => store.list({ prefix: `${n}/` }, { values: false }).toArray();
  run.offer(burst(4, list), listers);
  await run.wait(10_000);

  expect(sessions.filter(({ isAlive }) => isAlive)).toHaveLength(20);
});
