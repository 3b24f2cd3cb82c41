/** What a watcher gets from a leader's history. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { expiryIn, withExpiry } from "#protocol/operations/expiry";
import { History } from "#services/features/watches/history";

function replayed(value: Uint8Array, addedAtMs: number, meanwhile: (clock: { nowMs: number }) => void): Buffer {
  const clock = { nowMs: addedAtMs };
  const history = new History(0, { now: () => clock.nowMs });
  history.add({ key: "k", version: "", isDeleted: false, value, position: 1 });
  meanwhile(clock);
  return Buffer.from(history.after(0, (change) => change)?.missed?.[0]?.value ?? "", "base64");
}

it("a replayed entry has the TTL that is left of it", () => {
  const ms = fc.integer({ min: 1, max: 100_000 });
  fc.assert(
    fc.property(ms, ms, ms, (ttlMs, addedAtMs, ageMs) => {
      const value = withExpiry({ ttlMs, session: "", sessionTtlMs: 0 }, Uint8Array.of(1));
      const later = replayed(value, addedAtMs, (clock) => (clock.nowMs += ageMs));
      expect(expiryIn(later)?.ttlMs).toBe(Math.max(1, ttlMs - ageMs));
    }),
  );
});

it("a value does not share the memory of its frame", () => {
  const frame = Uint8Array.of(1, 2, 3, 4);
  expect([...replayed(frame.subarray(1, 3), 0, () => frame.fill(0))]).toEqual([2, 3]);
});

it("a watcher that continues at the position of each response gets every change once", () => {
  const history = new History(0, { now: () => 0 });
  const value = new Uint8Array(50_000);
  for (let position = 1; position <= 5; position += 1)
    history.add({ key: "k", version: "", isDeleted: false, value, position });
  const pages = [0, 2, 4].map((since) => history.after(since, (change) => change));
  expect(pages.map((page) => [page?.missed?.map(({ position }) => position), page?.position])).toEqual([
    [[1, 2], 2],
    [[3, 4], 4],
    [[5], 5],
  ]);
});
