/** A leader never counts on more than its followers have promised. PROTOCOL R11, R19, P4, P23. */
import { expect, it } from "vitest";
import { commonGrant, Lease } from "#services/consensus/lease/lease";
import { readInstant } from "#services/runtime/instant";
import { ManualClock } from "#test/support/manual-clock";

const grant = (now: number, leaseMs: number) => ({ sent: { now, wall: now + 5000 }, leaseMs });

it("finds a lease within the grants that end last", () => {
  const others = [grant(50, 100), grant(20, 300), grant(40, 200)];
  expect([0, 1, 2, 3, 4].map((count) => commonGrant(grant(60, 250), others, count))).toEqual([
    grant(60, 250),
    grant(20, 250),
    grant(20, 200),
    grant(20, 100),
    null,
  ]);
});

it.each(["monotonicMs", "wallMs"] as const)("counts from the sending, and ends by %s alone", (time) => {
  const clock = new ManualClock();
  const [lease, sent] = [new Lease(clock), readInstant(clock)];
  clock[time] += 299;
  expect([lease.isValid(), lease.renew(sent, 300, 0), lease.isValid()]).toEqual([false, 1, true]);
  expect([lease.renew(sent, 299, 0), lease.renew(sent, 300, 0.01), lease.isValid()]).toEqual([0, 0, true]);
  clock[time] += 1;
  expect(lease.isValid()).toBe(false);
});
