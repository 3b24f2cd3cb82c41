/** When a leader stamps a write with its expiry clock. Source: PROTOCOL R27. */
import { expect, it } from "vitest";
import { expiryClockKey, expiryIn, withExpiry } from "#protocol/operations/expiry";
import { LeaderHarness } from "../../consensus/leader-harness.ts";

const value = withExpiry({ ttlMs: 60_000, session: "", sessionTtlMs: 0 }, Uint8Array.of(1));

it("a stamp needs both a reading that a quorum has stored, and a valid lease", async () => {
  const x = new LeaderHarness();
  const stamp = (): number | undefined => expiryIn(x.features.expiry.stamp("k", value))?.stamp;
  x.features.expiry.start();
  x.renew();
  x.submit("put", "k", { value });
  await x.clock.settle();
  expect(x.last("put").object?.key).toBe(expiryClockKey);
  expect(stamp()).toBeUndefined();
  await x.ack();
  expect(stamp()).toBe(0);
  x.lease.release();
  expect(stamp()).toBeUndefined();
});
