/** The timeout that a new leader sets for a change of members which it has inherited. */
import { expect, it } from "vitest";
import { defaultSettings } from "#machines/protocol/settings";
import { PeerTimeouts } from "#services/consensus/timeouts";
import { VirtualClock } from "#test/support/virtual-clock";

it.each([
  [2, 0],
  [1500, 1500],
  [20_000, 8000],
])("after a vote that was 8 s late, an election of %i ms extends each round by %i ms", async (electionMs, extraMs) => {
  const clock = new VirtualClock();
  const timeouts = new PeerTimeouts({
    clock,
    settings: () => defaultSettings,
    writeMs: () => 0,
    usualWriteMs: () => 0,
  });
  timeouts.replied(8000);
  timeouts.observe({ self: "n1", promised: { epoch: 2 }, fact: { epoch: 1 } } as never, false);
  await clock.advance(electionMs);
  expect(timeouts.current()).toMatchObject({
    quorumTimeoutMs: defaultSettings.quorumTimeoutMs + 8000,
    changeTimeoutMs: defaultSettings.changeTimeoutMs + 3 * extraMs,
  });
});
