/** When a leader stamps a write with its expiry clock. Source: PROTOCOL R27. */
import { expect, it } from "vitest";
import { encodeCommit } from "#protocol/operations/commit";
import { expiryClockKey, expiryIn, withExpiry } from "#protocol/operations/expiry";
import { LeaderHarness } from "../../consensus/leader-harness.ts";

const value = withExpiry({ ttlMs: 60_000, session: "", sessionTtlMs: 0 }, Uint8Array.of(1));

it("a stamp needs a reading that a quorum has stored", async () => {
  const x = new LeaderHarness();
  const stamp = (): number | undefined => expiryIn(x.features.expiry.stamp("k", value))?.stamp;
  x.features.expiry.start();
  x.submit("put", "k", { value });
  await x.clock.settle();
  expect(x.last("put").object?.key).toBe(expiryClockKey);
  expect(stamp()).toBeUndefined();
  await x.ack();
  expect(stamp()).toBe(0);
});

it.each<[string, (x: LeaderHarness) => unknown]>([
  ["a put", (x) => x.submit("put", "new", { value })],
  ["a touch", (x) => x.submit("touch", "k", { value })],
  ["a commit", (x) => x.submit("commit", "", { value: encodeCommit({ checks: [], writes: [{ key: "new", value }] }) })],
  ["the leader's own put", (x) => x.context.submit({ op: "put", key: "new", value }, () => undefined)],
])("%s is stamped only after a quorum has confirmed the leader, whatever its lease says", async (_, write) => {
  const x = new LeaderHarness();
  x.features.expiry.start();
  x.submit("put", "k", { value });
  await x.clock.settle();
  await x.ack();
  await x.ack();
  x.confirmsChecks = false;
  x.renew();
  x.sent.length = 0;
  write(x);
  await x.clock.settle();
  expect(new Set(x.sent.map(({ kind }) => kind))).toEqual(new Set(["check"]));
  x.reply("b", x.last("check").req, { kind: "ok" });
  await x.clock.settle();
  expect(x.sent.at(-1)?.kind).toBe("put");
});
