/** A transaction whose function has left work behind, or in which a call of `tx` has failed, writes nothing. */
import { expect, it } from "vitest";
import type { Transaction } from "#machines/protocol/public-types";
import { secured } from "../access/secured.ts";
import { bank } from "./bank.ts";

type Work = (tx: Transaction<number>, sleep: (ms: number) => Promise<void>) => unknown;

/** Starts work that nobody awaits, in a process that ignores unhandled rejections. */
const float = (work: () => Promise<unknown>): void => void work().catch(() => undefined);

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
  "a get that has failed on its key": (tx, sleep) => {
    float(() => tx.get(undefined as never).then(() => tx.put("b", 0)));
    return sleep(50);
  },
  "a getMany that has failed on its argument": (tx, sleep) => {
    float(() => tx.getMany("b" as never).then(() => tx.put("b", 0)));
    return sleep(50);
  },
  "a put that has failed in unawaited work": (tx) => float(async () => tx.put("b", undefined as never)),
  "a delete that has failed in Promise.allSettled": (tx) =>
    Promise.allSettled(["b", ""].map(async (key) => tx.delete(key))),
  "a put above the limit of a commit": (tx) =>
    Promise.allSettled(Array.from({ length: 1000 }, async (_, n) => tx.put(`k${n}`, n))),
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

it("a read that the leader has refused fails the transaction with its own error", async () => {
  const { end, clientOf, store } = await secured({ ada: { write: ["demo/ada/"] } });
  const own = clientOf("ada").ensemble("demo");
  const call = own.transaction((tx) =>
    Promise.allSettled(["ada/x", "bob/x"].map(async (key) => tx.put(key, (await tx.get(key)) === undefined))),
  );
  await expect(end(call)).rejects.toMatchObject({ code: "FORBIDDEN" });
  expect(await end(store.get("ada/x"))).toBeUndefined();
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
