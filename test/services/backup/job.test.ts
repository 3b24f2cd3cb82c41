/** The steps of a backup, a restore or an import: what is tried again, for how long, and how a job stops. */
import { expect, it, vi } from "vitest";
import { type ErrorCode, QuorateError } from "#common/errors";
import { Gaps } from "#services/backup/gaps";
import { pause, repeat, step } from "#services/backup/job";
import { isMark, olderUnfinishedKey, unfinishedKey } from "#services/backup/restore-mark";
import { someOf } from "#services/backup/wording";
import { collect, streamOf } from "../transfer/sources.ts";
import { entry, jumpingClock, recordingJob } from "./jobs.ts";

const reason = new QuorateError("CANCELLED", "stopped");
const sha256 = "ab".repeat(32);

it.each<[ErrorCode | undefined, number[]]>([
  ["UNAVAILABLE", [1000, 1200, 1400, 1600]],
  ["NO_SUCH_ENSEMBLE", [1000, 1200, 1400, 1600]],
  ["FORBIDDEN", [1000]],
  [undefined, [1000]],
])("a step that fails with %s, and has 400 ms, runs at %j", async (code, expected) => {
  const clock = Object.assign(jumpingClock(), { nowMs: 1000 });
  const error = code === undefined ? new Error("bug") : new QuorateError(code, "fails");
  const times: number[] = [];
  const act = () => Promise.reject(times.push(clock.nowMs) > 9 ? new Error("endless") : error);
  await expect(repeat({ clock, timeoutMs: 400 }, act)).rejects.toBe(error);
  expect(times).toEqual(expected);
});

it("a step gets the job's options", async () => {
  const [clock, { signal }] = [jumpingClock(), new AbortController()];
  expect(await step({ clock, timeoutMs: 5 }, async (call) => call)).toEqual({ timeoutMs: 5 });
  expect(await step({ clock, timeoutMs: 5, signal }, async (call) => call)).toEqual({ timeoutMs: 5, signal });
});

it("a stopped job ends its pause, clears the timer, and begins no step", async () => {
  const [controller, clearTimer, act] = [new AbortController(), vi.fn(), vi.fn(async () => 1)];
  const timing = {
    clock: { ...jumpingClock(), setTimer: () => 7 as never, clearTimer },
    timeoutMs: 5,
    signal: controller.signal,
  };
  const paused = pause(timing, 1000);
  controller.abort(reason);
  for (const stopped of [paused, step(timing, act), pause(timing, 1000)].map((one) =>
    one.catch((error: unknown) => error),
  ))
    expect(await stopped).toBe(reason);
  expect([clearTimer.mock.calls, act.mock.calls]).toEqual([[[7]], []]);
});

it("a message names at most 20 items", () => {
  const twenty = Array<string>(20).fill("a");
  expect([someOf(twenty), someOf([...twenty, "b"])]).toEqual([twenty.join(", "), `${twenty.join(", ")} and 1 more`]);
});

it("every gap is a warning, and the first 1,000 are listed", () => {
  const job = recordingJob();
  const gaps = new Gaps(job);
  expect(gaps.report()).toEqual({});
  gaps.add("a key", "left out");
  for (let count = 1; count < 1000; count += 1) gaps.add("gap");
  const listed = ["left out: a key", ...Array<string>(999).fill("gap")];
  expect(gaps.report()).toEqual({ lacks: listed });
  gaps.add("last");
  expect(gaps.list()).toEqual([...listed, "there are 1 more gaps"]);
  expect([job.warnings.length, job.warnings[0], job.warnings.at(-1)]).toEqual([
    1001,
    "left out: a key",
    "warning: last",
  ]);
});

it("an ensemble with the mark of a restore is a gap", async () => {
  const gaps = new Gaps(recordingJob());
  const [a, b] = ["a", "b"].map((ensemble) => ({ ensemble, members: [], epoch: 1 }));
  const lines = [a!, entry("k", sha256), { counter: "c", count: 1 }, b!, entry(unfinishedKey(sha256), sha256)];
  expect(await collect(gaps.notingMarks(streamOf(lines)))).toEqual(lines);
  expect(gaps.report()).toEqual({
    unfinished: ["b"],
    lacks: [expect.stringMatching(/^the restore of b is not finished.*<continuedRestore>/)],
  });
});

it.each([
  [olderUnfinishedKey, sha256, true],
  [unfinishedKey(sha256), sha256, true],
  [olderUnfinishedKey, "a user's value", false],
  [unfinishedKey(sha256), "cd".repeat(32), false],
])("the key %j with %j is a mark: %s", (key, value, expected) => {
  expect(isMark(entry(key, value))).toBe(expected);
});
