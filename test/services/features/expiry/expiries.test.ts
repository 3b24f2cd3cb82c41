// @module-tag slow
/** What a leader knows of entries that expire. */
import { expect, it, vi } from "vitest";
import { expiryClockKey, withExpiry } from "#protocol/operations/expiry";
import type { StoredObject } from "#protocol/consensus/object";
import { Expiries, type ExpiryPorts } from "#services/features/expiry/expiries";
import type { PeerObjects } from "#services/consensus/objects";
import { VirtualClock } from "#test/support/virtual-clock";
import { objectOf } from "../../runtime/fakes.ts";

const value = withExpiry({ ttlMs: 3000, session: "", sessionTtlMs: 0 }, Uint8Array.of(1));

/** `find` ends the sync of this leader, which has copied an entry that expires. @param next what a key has after a look. */
function newLeader(next: Uint8Array | null = null) {
  const clock = new VirtualClock();
  const stored = new Map<string, StoredObject>();
  let scanned = Promise.resolve();
  const objects = {
    pacing: { isOverdrawn: false },
    read: (key: string) => {
      const object = stored.get(key);
      return object === undefined ? { kind: "absent" } : { kind: "found", object };
    },
    leaves: (after: string | null) => scanned.then(() => (after === null ? [...stored.values()] : [])),
  } as unknown as PeerObjects;
  const looked: string[] = [];
  const expiries = new Expiries({
    clock,
    objects,
    clockDrift: 0.01,
    skippedMs: () => 0,
    isSessionAlive: () => true,
    leader: {
      submit: ({ key }, respond) => {
        if (key !== expiryClockKey) looked.push(key);
        expiries.written(key, next);
        respond({ code: "absent", value: null, version: "", message: "" });
      },
    } as ExpiryPorts["leader"],
  });
  const find = (scanMs = 0): void => {
    if (scanMs > 0) scanned = new Promise((resolve) => void clock.setTimer(resolve, scanMs));
    for (const key of [expiryClockKey, "kept"]) stored.set(key, objectOf(key, 1, 1));
    stored.set("k", { ...objectOf("k", 1, 2), value });
    expiries.start();
  };
  return { clock, expiries, looked, find };
}

it("an entry that a new leader finds after its time is deleted without a read", async () => {
  const { clock, expiries, looked, find } = newLeader();
  find(4000);
  await clock.advance(3000);
  expiries.written("later", value);
  await clock.advance(1000);
  await clock.advance(500);
  expect(looked).toEqual(["k"]);
});

it("of 100,000 entries that expire together, one turn deletes at most 128 (T3)", async () => {
  const { clock, expiries, looked } = newLeader();
  for (let n = 0; n < 100_000; n += 1) expiries.written(`k${n}`, value);
  const defer = vi.spyOn(clock, "defer").mockImplementationOnce(() => undefined);
  await clock.advance(3100);
  expect([looked.length, defer.mock.calls.length]).toEqual([128, 1]);
  await clock.advance(100);
  expect(looked).toHaveLength(100_000);
});

it("a leader that has to copy others first looks for expiring entries afterwards", async () => {
  const { clock, expiries, looked, find } = newLeader();
  await clock.advance(1000);
  find();
  await clock.advance(2500);
  expect(looked).toEqual([]);
  await clock.advance(1000);
  expect(looked).toEqual(["k"]);
  expiries.close();
});

it("an entry that got more time while it was looked at is left alone until then", async () => {
  const { clock, expiries, looked } = newLeader(value);
  expiries.written("k", value);
  await clock.advance(5000);
  expect(looked).toEqual(["k"]);
});
