/** Law: a revoked grant guards no write, and its holder knows of its loss before anybody else gets the lock (L15). */
import { expect, it } from "vitest";
import { keeping } from "../history/keeping.ts";
import { watched } from "./clients.ts";

async function stuckHolder() {
  const all = await keeping(0);
  const { cluster, store, end } = all;
  const session = await end(store.session({ ttlMs: 30_000 }));
  const [stuck, other] = await end(Promise.all(["job", "other"].map((name) => store.acquire(name, { session }))));
  const rival = cluster.client("rival").ensemble("demo");
  const next = watched(rival.acquire("job").then(() => stuck!.signal.aborted));
  return { ...all, stuck: stuck!, other: other!, rival, next };
}

it("a holder that ignores its signal keeps the lock for ten seconds, and keeps its other locks", async () => {
  const { cluster, end, stuck, other, rival, next } = await stuckHolder();
  expect(await end(rival.revoke("job", { fencingToken: other.fencingToken }))).toBe(0);
  expect(await end(rival.revoke("job", { fencingToken: stuck.fencingToken }))).toBe(1);
  await cluster.clock.advance(9000);
  expect([stuck.signal.reason?.code, stuck.isHeld, next.isOver()]).toEqual(["LOCK_LOST", false, false]);
  expect([await end(next.call), other.isHeld]).toEqual([true, true]);
  expect(await end(rival.revoke("job", { fencingToken: stuck.fencingToken }))).toBe(0);
});

it("a holder that reacts frees the lock at once", async () => {
  const { cluster, end, stuck, rival, next } = await stuckHolder();
  stuck.signal.addEventListener("abort", () => void stuck.release());
  await end(rival.revoke("job"));
  await cluster.clock.advance(2500);
  expect(next.isOver()).toBe(true);
});

it.each([false, true])("guarded writes fail at once; the leader crashes: %s", async (crashes) => {
  const { cluster, store, end, codeOf, stuck, rival, next } = await stuckHolder();
  await end(rival.revoke("job"));
  if (crashes) cluster.kill((await cluster.serving()).name);
  await cluster.serving();
  const writes = [
    store.put("k", 1, { guard: stuck }),
    store.purge("k", { guard: stuck }),
    store.atomic().put("k", 1).commit({ guard: stuck }),
  ];
  for (const write of writes) write.catch(() => undefined);
  for (const write of writes) expect(await codeOf(write)).toMatch(crashes ? /LOCK_LOST|UNKNOWN_OUTCOME/ : "LOCK_LOST");
  expect([await end(next.call), await end(store.get("k"))]).toEqual([true, undefined]);
});

it("a token that is undefined by mistake revokes nothing", async () => {
  const { codeOf, rival } = await stuckHolder();
  expect(await codeOf(rival.revoke("job", { fencingToken: undefined } as never))).toBe("INVALID_ARGUMENT");
});
