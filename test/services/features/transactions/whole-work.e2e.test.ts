/** A transaction whose function has left work behind, or has not handled a failed call of `tx`, writes nothing. */
import { spawnSync } from "node:child_process";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { EnsembleClient, Transaction } from "#services/types/public-types";
import { storeOf, useTestCluster } from "#test/support/test-cluster";
import { bank } from "./bank.ts";

type Work = (tx: Transaction<number>, sleep: (ms: number) => Promise<void>) => unknown;

const float = (work: () => Promise<unknown>): void => void work();

// The process ignores unhandled rejections, as a server does that only logs them.
const ignore = (): void => undefined;
const runners = process.listeners("unhandledRejection");
beforeEach(() => void process.removeAllListeners("unhandledRejection").on("unhandledRejection", ignore));
afterEach(async () => {
  await new Promise(setImmediate);
  process.removeAllListeners("unhandledRejection");
  for (const listener of runners) process.on("unhandledRejection", listener);
});

const halves: Record<string, Work> = {
  "an unawaited get of a key that was read before": async (tx) => {
    await tx.get("b");
    float(async () => tx.put("b", (await tx.get("b"))!.value + 20));
  },
  "an unawaited get of an own write": (tx) => float(async () => tx.put("b", (await tx.get("a"))!.value)),
  "an unawaited get that slow work follows": async (tx, sleep) => {
    await tx.get("b");
    float(() => tx.get("b").then(() => sleep(50).then(() => tx.put("b", 0))));
    await Promise.resolve();
  },
  "an unawaited getMany of no keys": (tx, sleep) =>
    float(() => tx.getMany([]).then(() => sleep(50).then(() => tx.put("b", 0)))),
  "a write a few promise jobs after the return": (tx) =>
    float(async () => {
      for (let job = 0; job < 10; job += 1) await Promise.resolve();
      tx.delete("b");
    }),
  "an unawaited get whose failure is only logged": (tx) => void tx.get("").catch(ignore),
};

it.each(Object.entries(halves))("nothing is written after %s", async (_, work) => {
  const { cluster, store, codeOf, balances } = await bank();
  const sleep = (ms: number) => new Promise<void>((resolve) => cluster.clock.setTimer(resolve, ms));
  const call = store.transaction((tx) => {
    tx.put("a", 80);
    return work(tx, sleep);
  });
  expect([await codeOf(call), await balances()]).toEqual(["INVALID_ARGUMENT", [100, 100]]);
});

// The process reports an unhandled rejection at the end of a real turn of the event loop, so these cases need real time.
const live = useTestCluster("failures", "caught");
const unhandled: Record<string, (tx: Transaction<number>) => unknown> = {
  "a get that has failed on its key": (tx) => float(() => tx.get(undefined as never).then(() => tx.put("b", 0))),
  "a getMany that has failed on its argument": (tx) =>
    float(async () => tx.put("b", (await tx.getMany("b" as never)).length)),
  "a put that has failed": (tx) => float(async () => tx.put("b", undefined as never)),
  "a delete that has failed": (tx) => ["b", ""].forEach((key) => float(async () => tx.delete(key))),
};

it.each(Object.entries(unhandled))("nothing is written after %s in unawaited work", async (_, work) => {
  const store = (await storeOf(live(), "failures")) as EnsembleClient<number>;
  for (const isLast of [true, false]) {
    const call = store.transaction(async (tx) => {
      tx.put("a", 80);
      work(tx);
      if (!isLast) await store.get("other");
    });
    await expect(call).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  }
  expect(await store.list().toArray()).toEqual([]);
});

it("a function that catches the error of a call goes on, as in release 0.2.0", async () => {
  const store = await storeOf(live(), "caught");
  await store.transaction(async (tx) => {
    const fallback = await tx.get("").catch(() => 80);
    await store.get("other");
    try {
      tx.put("a", undefined as never);
    } catch {
      tx.put("a", fallback as number);
    }
  });
  expect(await store.get("a")).toMatchObject({ value: 80 });
  expect(process.listeners("unhandledRejection")).toEqual([ignore]);
});

it("an unhandled rejection still ends a process that has no handler, and is noticed under one for uncaught exceptions", () => {
  const file = new URL(
    "../../../../dist/services/features/transactions/client/unhandled-rejections.js",
    import.meta.url,
  );
  const program = `(await import("${file.href}")).watchUnhandledRejections(new Set(), () => console.log("seen")); Promise.reject(new Error("lost"))`;
  const run = spawnSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8" });
  expect(run).toMatchObject({ status: 1, stdout: "seen\n", stderr: expect.stringContaining("Error: lost") });
  const surviving = `process.on("uncaughtException", () => {}); const own = new Error("own");
    (await import("${file.href}")).watchUnhandledRejections(new Set([own]), (error) => console.log(error.message));
    Promise.reject(new Error("foreign")); Promise.reject(own)`;
  const second = spawnSync(process.execPath, ["--input-type=module", "-e", surviving], { encoding: "utf8" });
  expect(second).toMatchObject({ status: 0, stdout: "own\n" });
});

it("the leftover work of an attempt that has thrown does not fail the next attempt", async () => {
  const { cluster, end, store, balances } = await bank();
  let runs = 0;
  const call = store.transaction(async (tx) => {
    const a = await tx.get("a");
    const pause = new Promise<void>((resolve) => cluster.clock.setTimer(resolve, 50));
    const writes = pause.then(() => tx.put("b", a!.value));
    await Promise.all([writes, (runs += 1) === 1 && store.put("a", 7).then(() => Promise.reject(new Error("stale")))]);
  });
  await end(call);
  expect([runs, await balances()]).toEqual([2, [7, 7]]);
});
