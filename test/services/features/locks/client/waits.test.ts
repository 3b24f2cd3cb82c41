/** The error at the end of a wait names its cause. */
import { expect, it } from "vitest";
import { optionsIn, Wait } from "#services/features/locks/client/waits";
import { ManualClock } from "#test/support/manual-clock";

it.each([
  [100, undefined, { state: "claiming", wasQueued: true }, "was not free in time"],
  [100, undefined, { state: "claiming", wasQueued: false }, "no leader"],
  [100, "n1", { state: "held", wasQueued: true }, "did not answer in time"],
  [99, undefined, null, "did not answer in time"],
])("after %i ms with the leader %s and the claim %j: %s", (timeoutMs, leader, claim, message) => {
  const clock = new ManualClock();
  const ports = {
    clock,
    locator: { leaderOf: () => leader as never, explain: () => "no leader", refusalSince: () => undefined },
  };
  const wait = Object.assign(new Wait(ports, "demo", "job", { timeoutMs }), { claim });
  clock.pass(timeoutMs - 1);
  wait.throwIfOver();
  expect(wait.hasTimeLeft).toBe(true);
  clock.pass(1);
  expect(wait.hasTimeLeft).toBe(false);
  expect(() => wait.throwIfOver()).toThrow(message);
  expect(() => new Wait(ports, "demo", "job", { signal: AbortSignal.abort() }).throwIfOver()).toThrow("cancelled");
});

it("takes an argument for options only if it has nothing else", () => {
  expect([{ timeoutMs: 5 }, { timeoutMs: 5, rows: 1 }, "text", null].map(optionsIn)).toEqual([
    { timeoutMs: 5 },
    {},
    {},
    {},
  ]);
  expect(() => optionsIn({ timeoutMs: -1 })).toThrow("timeoutMs");
});
