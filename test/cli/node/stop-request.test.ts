// @module-tag isolated
/** `quorate node` ends after a signal even if its stop does not: docs/reference/CLI.md. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { killIfStuck, stopTimeoutMs } from "#cli/node/stop-request";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers().restoreAllMocks());

it.each([
  ["hangs", Infinity, ["announced", "SIGKILL"]],
  ["ends just in time", stopTimeoutMs - 1, []],
  ["has ended before the signal", -1, []],
])("a stop that %s", async (_, stopMs, expected) => {
  const calls: unknown[] = [];
  vi.spyOn(process, "kill").mockImplementation((pid, signal) => (calls.push(pid === process.pid && signal), true));
  const signalAtMs = 2 * stopTimeoutMs;
  const stopped = new Promise<void>((resolve) => setTimeout(resolve, signalAtMs));
  const ended = killIfStuck(stopped, () => calls.push("announced"));
  if (stopMs < Infinity) setTimeout(ended, signalAtMs + stopMs);
  await vi.advanceTimersByTimeAsync(signalAtMs + stopTimeoutMs - 1);
  expect(calls).toEqual([]);
  await vi.advanceTimersByTimeAsync(stopTimeoutMs);
  expect(calls).toEqual(expected);
});
