/** A session is not renewed while it keeps what its user may no longer write. */
import { expect, it } from "vitest";
import { allKeys } from "#protocol/cluster/access";
import { lockKey, revokedGraceMs } from "#protocol/operations/lock";
import { SessionRights } from "#services/features/locks/session-rights";
import { ManualClock } from "#test/support/manual-clock";

function holding() {
  const clock = new ManualClock();
  const rights = new SessionRights({ clock, claimedBy: () => [lockKey("lock", "job")], entriesOf: () => ["entry"] });
  const lacking = (writable: readonly string[], renewal = {}, session = "s") =>
    rights.lacking(session, { ttlMs: 3000, knownGrants: [], ...renewal }, writable);
  return { clock, lacking };
}

it("refuses at once for an entry or without any right, but lets a session end", () => {
  const { lacking } = holding();
  expect([allKeys, ["entry", "job"], ["job"], []].map((writable) => lacking(writable))).toEqual([
    null,
    null,
    "entry",
    "",
  ]);
  expect(lacking([], { ttlMs: 0 })).toBeNull();
});

it("gives a client the time to release a lock, anew after each loss", () => {
  const { clock, lacking } = holding();
  expect(lacking(["entry"])).toBeNull();
  clock.pass(2 * revokedGraceMs - 1);
  expect([lacking(["entry"]), lacking(["entry"], {}, "other")]).toEqual([null, null]);
  clock.pass(1);
  expect([lacking(["entry"]), lacking(allKeys), lacking(["entry"])]).toEqual(["job", null, null]);
});

it("forgets a session that was silent for an hour", () => {
  const { clock, lacking } = holding();
  lacking(["entry"]);
  clock.pass(3_600_000);
  lacking(["entry"], {}, "other");
  expect(lacking(["entry"])).toBeNull();
});
