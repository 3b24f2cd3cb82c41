/** A worker's search for what release 0.3 may have left. */
import { expect, it } from "vitest";
import type { ActorStore } from "#actors/storage/records";
import { Worker } from "#actors/worker/worker";
import { QuorateError } from "#common/errors";
import { storeOf, useTestCluster } from "#test/support/test-cluster";
import { runtimeIn } from "../made-records.ts";
import { machineOf, until } from "../support.ts";

const cluster = useTestCluster("actors");

it("an audit that finds no leader is repeated after 30 s", async () => {
  const store: ActorStore = await storeOf(cluster(), "actors");
  const triedAtMs: number[] = [];
  const list: ActorStore["list"] = (selector, options) => {
    if (selector.prefix === records.keys.alerts && triedAtMs.push(clock.now()) === 1)
      throw new QuorateError("UNAVAILABLE", "no leader");
    return store.list(selector, options);
  };
  const { runtime, records, clock } = runtimeIn({ ...store, list }, machineOf({}));
  const stop = new AbortController();
  const working = new Worker(runtime, { signal: stop.signal, concurrency: 1 }).run();
  await until(() => triedAtMs.length > 0);
  await clock.advance(30_000);
  stop.abort();
  await working;
  expect(triedAtMs.map((ms) => ms - triedAtMs[0]!)).toEqual([0, 30_000]);
});
