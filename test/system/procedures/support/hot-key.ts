/** Keeps one key and one counter busy during a procedure, from a client of the old release. */
import { setTimeout as delay } from "node:timers/promises";
import { expect } from "vitest";
import { WatchChecker } from "#simulation/checkers/watches";
import { eventually } from "#test/support/cluster";
import { isTransient, surely } from "./kinds.ts";
import { withClient } from "./rollbacks.ts";
import type { Site } from "./site.ts";

/** The calls of a burst reach the leader together, so they overlap there. */
const burst = 8;
const pauseMs = 50;

/** Fails if an acknowledged addition or a lock is lost, or a watch of every change misses an acknowledged put. */
export function withHotKey(site: Site, key: string, work: () => Promise<void>): Promise<void> {
  return withClient(site, site.oldBuild, async (client) => {
    await client.admin.ensureEnsemble("hot", { members: ["n1", "n2", "n3"] });
    const store = client.ensemble("hot");
    const lock = await surely(async () => store.acquire(key, { session: await store.session({ ttlMs: 30_000 }) }));
    const faults: string[] = [];
    const checker = new WatchChecker((what) => faults.push(what));
    const watch = store.watch({ prefix: key }, { changes: "every" });
    const versions: string[] = [];
    const totals: number[] = [];
    let additions = 0;
    const stop = new AbortController();
    const failed = (error: unknown): void => void (isTransient(error) || faults.push(String(error)));
    const put = async (): Promise<unknown> => versions.push((await store.put(key, 1)).version);
    const add = async (): Promise<unknown> => totals.push(await store.counter(key).add());
    const write = async (): Promise<void> => {
      for (; !stop.signal.aborted; await delay(pauseMs)) {
        additions += burst;
        await Promise.all([put, add].flatMap((call) => Array.from({ length: burst }, () => call().catch(failed))));
      }
    };
    const read = async (): Promise<void> => {
      for await (const event of watch) checker.take(event);
    };
    const reading = read().catch(failed);
    const writing = write();
    try {
      await work();
      const before = totals.length;
      await eventually("the load goes on", () => totals.length > before + 10 * burst);
    } finally {
      stop.abort();
      await writing;
    }
    expect(lock.isHeld).toBe(true);
    await surely(put);
    await eventually("the watch has the last put", () => checker.copy.get(key) === versions.at(-1));
    await watch.close();
    await reading;
    expect([faults, versions.filter((version) => checker.isMissing(key, version))]).toEqual([[], []]);
    expect(new Set(totals).size).toBe(totals.length);
    const total = await surely(() => store.counter(key).get());
    expect(totals.filter((one) => one > total)).toEqual([]);
    expect(total).toBeLessThanOrEqual(additions);
  });
}
