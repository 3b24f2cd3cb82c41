/** Only the current leader decides how long a session lives. Source: PROTOCOL R19, and GUARANTEES L7. */
import { expect, it } from "vitest";
import { lockKey, writeRenewal } from "#protocol/operations/lock";
import { LeaderHarness, leaderEpoch } from "../../consensus/leader-harness.ts";

it.each([
  ["confirmed", { kind: "ok" }, leaderEpoch, "renew:ok"],
  ["replaced", { kind: "nack", reason: "epoch" }, leaderEpoch + 1, "renew:UNAVAILABLE"],
] as const)(
  "a leader answers a renewal, whatever its lease says, only once it is %s",
  async (_, body, epoch, answer) => {
    const x = new LeaderHarness();
    x.confirmsChecks = false;
    x.renew();
    x.submit("renew", lockKey("session", "s"), { value: writeRenewal({ ttlMs: 3000, knownGrants: [] }) });
    await x.clock.settle();
    expect(x.said()).toEqual([]);
    x.reply("b", x.last("check").req, body, epoch);
    expect(x.said()).toEqual([answer]);
  },
);
