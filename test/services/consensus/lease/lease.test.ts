/** A leader never counts on more than its followers have promised. PROTOCOL R11, R19, P4, P23. */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { countedLeaseMs, defaultSettings, restartWaitMs } from "#protocol/settings";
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

describe("the lease", () => {
  const make = () => {
    const clock = new ManualClock();
    return { clock, lease: new Lease(clock) };
  };

  it("starts when the commit is sent, not when it is confirmed (P4)", () => {
    const { clock, lease } = make();
    const sent = readInstant(clock);
    clock.pass(200);
    expect(lease.renew(sent, 300, 0)).toBe(100);
    clock.pass(99);
    expect(lease.isValid()).toBe(true);
    clock.pass(1);
    expect(lease.isValid()).toBe(false);
  });

  it("is neither granted nor shortened by a late confirmation (P4)", () => {
    const { clock, lease } = make();
    const sent = readInstant(clock);
    clock.pass(300);
    expect(lease.renew(sent, 300, 0)).toBe(0);
    expect(lease.isValid()).toBe(false);
    // Nor does it take away what a later commit was granted.
    lease.renew(readInstant(clock), 300, 0);
    clock.pass(1);
    expect(lease.renew(sent, 300, 0)).toBe(0);
    expect(lease.isValid()).toBe(true);
  });

  it("expires before the followers' promises, for any clock rates within the drift (R11, R19)", () => {
    fc.assert(
      fc.property(
        fc.double({ min: 0, max: 0.19, noNaN: true }),
        fc.double({ min: -1, max: 1, noNaN: true }),
        fc.double({ min: -1, max: 1, noNaN: true }),
        fc.integer({ min: 1, max: 10_000 }),
        (drift, leader, follower, granted) => {
          // Real time until each of the two says that it is over, each clock at its own rate.
          const leaseEnds = countedLeaseMs(granted, drift) / (1 + leader * drift);
          const promiseEnds = granted / (1 + follower * drift);
          expect(leaseEnds).toBeLessThanOrEqual(promiseEnds + 1e-9);
          const settings = { ...defaultSettings, clockDrift: drift, leaseMs: granted };
          expect(restartWaitMs(settings) / (1 + follower * drift)).toBeGreaterThanOrEqual(granted / (1 + drift) - 1e-9);
        },
      ),
    );
  });

  it.each<[string, (clock: ManualClock) => void]>([
    ["the monotonic clock stood still while the machine slept", (clock) => void (clock.wallMs += 1000)],
    ["the wall clock was set back", (clock) => void ((clock.monotonicMs += 1000), (clock.wallMs -= 5000))],
  ])("expires when %s (P23)", (_, disturb) => {
    const { clock, lease } = make();
    lease.renew(readInstant(clock), 300, 0.01);
    expect(lease.isValid()).toBe(true);
    disturb(clock);
    expect(lease.isValid()).toBe(false);
  });

  it("is invalid from its release until its renewal", () => {
    const { clock, lease } = make();
    lease.renew(readInstant(clock), 300, 0);
    lease.release();
    expect(lease.isValid()).toBe(false);
    lease.renew(readInstant(clock), 300, 0);
    expect(lease.isValid()).toBe(true);
  });
});
