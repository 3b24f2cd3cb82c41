/** A peer extends its timeouts for slow disks, slow members and failed elections. */
import { expect, it } from "vitest";
import { defaultSettings } from "#protocol/settings";
import { diskExtensionMs, extendTimeouts, PeerTimeouts } from "#services/consensus/timeouts";
import { VirtualClock } from "#test/support/virtual-clock";

it.each([
  [2, 1, 0],
  [1500, 700, 700],
  [20_000, 8000, 8000],
  [20_000, 1, 1],
])(
  "after a vote that was 8 s late, an election of %i ms with a last round of %i ms extends each round by %i ms",
  async (electionMs, lastMs, extraMs) => {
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
    timeouts.replied(lastMs);
    expect(timeouts.current()).toMatchObject({
      quorumTimeoutMs: defaultSettings.quorumTimeoutMs + 8000,
      changeTimeoutMs: defaultSettings.changeTimeoutMs + 3 * extraMs,
    });
  },
);

function peerWith(writeMs = 0, isBusy = false) {
  const clock = new VirtualClock();
  const timeouts = new PeerTimeouts({
    clock,
    settings: () => defaultSettings,
    writeMs: () => writeMs,
    usualWriteMs: () => writeMs,
    isBusy: () => isBusy,
  });
  const contextOf = (epoch: number, accepted = 0, leader = "a", committedSeq = 0) =>
    ({
      self: "b",
      promised: { epoch },
      fact: { epoch: accepted, leader, views: [["a", "b", "c"]] },
      leadership: { committedSeq },
    }) as never;
  const extraMs = () => timeouts.current().quorumTimeoutMs - defaultSettings.quorumTimeoutMs;
  const step = (...context: Parameters<typeof contextOf>) => (
    timeouts.observe(contextOf(...context), false),
    extraMs()
  );
  return { clock, timeouts, contextOf, extraMs, step };
}

it("a slow disk extends each timeout, and never the lease", () => {
  expect([10, 50, 100, 9000].map(diskExtensionMs)).toEqual([0, 0, 200, 30_000]);
  const extended = { ...defaultSettings, changeTimeoutMs: defaultSettings.changeTimeoutMs + 600 };
  for (const name of ["quorum", "prefollow", "follower", "exchange"] as const) extended[`${name}TimeoutMs`] += 200;
  expect(peerWith(100).timeouts.current()).toEqual(extended);
  expect(extendTimeouts(defaultSettings, 0)).toBe(defaultSettings);
});

it("each failed election doubles the backoff, until a quick one has its first commit", () => {
  const { step } = peerWith();
  expect([0, 1, 2, 2, 3, 4, 5, 6, 7, 8, 9].map((epoch) => step(epoch))).toEqual([
    0, 0, 250, 250, 500, 1000, 2000, 4000, 8000, 16_000, 30_000,
  ]);
  expect([step(9, 9, "b"), step(9, 9, "b", 1), step(10, 9)]).toEqual([30_000, 0, 0]);
});

const slowMs = defaultSettings.quorumTimeoutMs + 1;

it.each([
  [0, 0, 0],
  [1, 4 * slowMs, slowMs],
  [1, 4 * slowMs + 1, 0],
])(
  "after an election that was %i ms late, and %i ms in sync, the backoff is %i ms",
  async (lateMs, syncMs, backoffMs) => {
    const { clock, timeouts, contextOf, step } = peerWith();
    for (const epoch of [1, 2]) step(epoch);
    await clock.advance(defaultSettings.quorumTimeoutMs + lateMs);
    timeouts.observe(contextOf(2, 2), true);
    await clock.advance(syncMs);
    expect(step(2, 2)).toBe(backoffMs);
  },
);

it("a late vote raises the backoff of a follower too, because the next election may need that slow member", () => {
  const { timeouts, contextOf, extraMs } = peerWith();
  timeouts.observe(contextOf(2, 2), true);
  timeouts.replied(8000);
  expect(extraMs()).toBe(8000);
});

it("a slow member gets more time in the exchanges of that epoch", () => {
  const { timeouts, extraMs, step } = peerWith();
  const { quorumTimeoutMs, exchangeTimeoutMs } = defaultSettings;
  for (const ms of [quorumTimeoutMs, 1]) timeouts.replied(ms);
  expect([extraMs(), timeouts.current().exchangeTimeoutMs]).toEqual([
    0,
    exchangeTimeoutMs + 2 * (quorumTimeoutMs - 200),
  ]);
  step(1);
  expect(timeouts.current()).toBe(defaultSettings);
});

it.each([
  [0, 100],
  [2500, 1350],
  [2501, 225],
])("after a vote of %i ms, the members stand for election in turns of %i ms", (replyMs, turnMs) => {
  const { timeouts, contextOf } = peerWith(100);
  timeouts.replied(replyMs);
  expect([2, 3, 4].map((epoch) => timeouts.candidacyDelayMs(contextOf(epoch)))).toEqual([0, turnMs, 2 * turnMs]);
});

it.each([1, 2, 3])("a handover changes the turns only with a successor and a busy disk (epoch %i)", (epoch) => {
  const delayMs = (isBusy, cause) => {
    const { timeouts, contextOf } = peerWith(300, isBusy);
    return timeouts.candidacyDelayMs(contextOf(epoch), cause && { type: "handover", from: "a", ...cause });
  };
  expect(delayMs(false, { successor: "c" })).toBe(delayMs(false));
  expect(delayMs(true, { successor: "" })).toBe(delayMs(true));
  expect(delayMs(true, { successor: "c" })).toBe(diskExtensionMs(300) / 2);
});
