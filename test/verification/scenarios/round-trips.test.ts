/** What `once` and an expiring counter cost, in round trips of virtual time. */
import { expect, test } from "vitest";
import { loadLocks } from "#services/features/locks/client/calls";
import { loadTransactions } from "#services/features/transactions/client/calls";
import { beginDistant, loop } from "./distant.ts";

await Promise.all([loadLocks(), loadTransactions()]);

const roundTripMs = 40;

async function timer(seed: string) {
  const { s, ensemble } = await beginDistant(seed, roundTripMs);
  const msOf = async (callers: number, calls: number, call: (n: number) => Promise<unknown>): Promise<number> => {
    await s.settle(call(-1));
    const beganMs = s.nowMs;
    expect(await loop(s, callers, (n) => n < calls, call)).toEqual([]);
    return (s.nowMs - beganMs) / calls;
  };
  return { ensemble, msOf };
}

test("once adds a read and the epoch check of its TTL to a transaction, and no write", async () => {
  const { ensemble, msOf } = await timer("once");
  const transact = (key: string, once?: string) =>
    ensemble.transaction((tx) => tx.get(key).then(() => tx.put(key, "v")), { once });
  const readMs = await msOf(1, 10, () => ensemble.get("k"));
  const plainMs = await msOf(1, 10, (n) => transact(`a${n}`));
  const onceMs = await msOf(1, 10, (n) => transact(`b${n}`, String(n)));
  expect(onceMs - plainMs).toBeLessThan(readMs + 1.2 * roundTripMs);
});

test.each([1, 64])("with %i callers, a rate limit needs as few round trips as a plain counter", async (callers) => {
  const { ensemble, msOf } = await timer("rate limit");
  const plainMs = await msOf(callers, 10 * callers, () => ensemble.counter("plain").add());
  const limitMs = await msOf(callers, 10 * callers, () => ensemble.counter("limit").add(1, { ttlMs: 60_000 }));
  expect(limitMs / plainMs).toBeLessThan(1.2);
});

test("a chain of additions ends with the window of its counter", async () => {
  const { ensemble, msOf } = await timer("busy window");
  const totals: number[] = [];
  const ms = await msOf(16, 800, async () => totals.push(await ensemble.counter("limit").add(1, { ttlMs: 500 })));
  expect(totals.filter((total) => total === 1).length).toBeGreaterThanOrEqual(Math.floor((800 * ms) / 700));
  expect(Math.max(...totals)).toBeLessThan(400);
});
