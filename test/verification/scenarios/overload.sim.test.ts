/** Open loops beyond the capacity: docs/reference/SETTINGS.md, "Overload". */
import { expect, test } from "vitest";
import type { QuorateError } from "#common/errors";
import type { Settings } from "#protocol/settings";
import { loadLocks } from "#services/features/locks/client/calls";
import { loadTransactions } from "#services/features/transactions/client/calls";
import type { EnsembleClient } from "#services/types/public-types";
import { watchRequests } from "#simulation/checkers/queues";
import { beginStory } from "./story.ts";

const timeoutMs = 1500;
const seconds = 5;
const large = "x".repeat(300_000);
type Call = (store: EnsembleClient, n: number) => Promise<unknown>;

async function distant(roundTripMs: number, settings: Partial<Settings> = {}, clients = 1) {
  await Promise.all([loadLocks(), loadTransactions()]);
  const s = beginStory("overload", { settings });
  const { cluster } = s;
  cluster.network.conditions = { ...cluster.network.conditions, minDelayUs: 500 * roundTripMs, meanDelayUs: 20 };
  await s.leader();
  await s.wait(2000);
  const stores = Array.from({ length: clients }, (_, n) => cluster.client(`c${n}`, timeoutMs).ensemble);
  /** Returns the code of each call, and the successes of the last second. */
  const offer = async (perSecond: number, call: Call) => {
    const endMs = s.nowMs + 1000 * seconds;
    const codes: string[] = [];
    let rate = 0;
    for (let n = 0; n < perSecond * seconds; n += 1) {
      const succeeded = (): void => {
        codes[n] = "ok";
        if (s.nowMs > endMs - 1000 && s.nowMs <= endMs) rate += 1;
      };
      call(stores[n % clients] as EnsembleClient, n).then(succeeded, (error: QuorateError) => (codes[n] = error.code));
      cluster.time.settled();
      await s.wait(1000 / perSecond);
    }
    await s.wait(2 * timeoutMs);
    return { codes, rate };
  };
  return { s, offer, store: stores[0] as EnsembleClient };
}

test.each<[string, number, Call]>([
  ["puts with a TTL", 25, (store, n) => store.put("k", n, { ttlMs: 60_000 })],
  ["deletes with unequal timeouts", 25, (store, n) => store.delete("k", { timeoutMs: n % 2 === 0 ? 600 : 2000 })],
  ["commits", 12, (store, n) => store.atomic().put("a", n).put("b", n).commit()],
])("%s of one key are served at their capacity, and the rest is refused", async (_, capacity, call) => {
  const { codes, rate } = await (await distant(40)).offer(3 * capacity, call);
  expect(new Set(codes)).toEqual(new Set(["ok", "UNAVAILABLE"]));
  expect(rate).toBeGreaterThanOrEqual(0.8 * capacity);
});

test.each<[string, Call]>([
  ["puts", (store, n) => store.put("k", n)],
  ["additions", (store) => store.counter("c").add()],
  ["reads without a lease", (store) => store.get("k")],
])("%s of one key share their round trips (R2)", async (_, call) => {
  const { codes } = await (await distant(80, { trustLease: false })).offer(50, call);
  expect(new Set(codes)).toEqual(new Set(["ok"]));
});

test.each([4096, 4])(
  "exactly the acknowledged additions count, with %i places in the queue",
  async (maxQueuedPerKey) => {
    const { s, offer, store } = await distant(40, { maxQueuedPerKey });
    const { codes } = await offer(75, (own, n) => own.counter("c").add(1, { once: `id${n}` }));
    expect(new Set(codes)).toEqual(new Set(["ok", "UNAVAILABLE"]));
    expect(await s.settle(store.counter("c").get())).toBe(codes.filter((code) => code === "ok").length);
  },
);

test("contended transactions learn that they have written nothing", async () => {
  const { offer } = await distant(40);
  const { codes, rate } = await offer(24, (store, n) =>
    store.transaction(async (tx) => {
      await tx.get("k");
      tx.put("k", n);
    }),
  );
  expect(codes.filter((code) => code === "UNKNOWN_OUTCOME")).toEqual([]);
  expect(rate).toBeGreaterThanOrEqual(4);
});

test.each([
  ["in the client", 1],
  ["for the replication budget", 16],
])("large puts of many keys that wait %s are served or refused", async (_, clients) => {
  const { s, offer } = await distant(200, {}, clients);
  const { codes, rate } = await offer(120, (store, n) => store.put(`k${n}`, large));
  expect(new Set(codes)).toEqual(new Set(["ok", "UNAVAILABLE"]));
  expect(rate).toBeGreaterThanOrEqual(25);
  expect(codes.filter((code, n) => (code === "ok") !== s.holders(`k${n}`).length > 0)).toEqual([]);
});

test("the checker of queues counts the requests that a leader has not answered", async () => {
  const { s, store } = await distant(40);
  const found: string[] = [];
  watchRequests(s.cluster, (what) => found.push(what), 2.5 * large.length);
  const burst = (length: number) => s.settle(Promise.all(Array.from({ length }, () => store.put("k", large))));
  await burst(2);
  await burst(2);
  expect(found).toEqual([]);
  await burst(3);
  expect(found).toHaveLength(1);
});
