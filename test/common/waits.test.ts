/** The race of a promise, a timer and a signal, through which the library's calls wait. */
import { getEventListeners } from "node:events";
import { expect, it, vi } from "vitest";
import { onAbort, pause, race, type Timers } from "#common/waits";

function setUp() {
  const timers = new Set<() => void>();
  const clock: Timers = {
    setTimer: (callback) => (timers.add(callback), callback),
    clearTimer: (callback) => void timers.delete(callback as () => void),
  };
  const stop = new AbortController();
  return { timers, clock, stop, limits: { clock, timeoutMs: 5, signal: stop.signal } };
}

it.each(["value", "error", "timer", "signal"] as const)(
  "the %s ends a race once, and leaves no timer",
  async (first) => {
    const { timers, stop, limits } = setUp();
    const ends = { value() {}, error() {}, timer: () => timers.forEach((fire) => fire()), signal: () => stop.abort() };
    const work = new Promise((resolve, reject) => {
      ends.value = () => resolve("value");
      ends.error = () => reject(new Error("error"));
    });
    const otherwise = vi.fn((cause: string) => {
      throw new Error(cause);
    });
    const result = race(work, limits, otherwise).catch((error: Error) => error.message);
    ends[first]();
    expect([await result, timers.size]).toEqual([first, 0]);
    otherwise.mockClear();
    ends.error();
    ends.signal();
    expect(otherwise).not.toHaveBeenCalled();
  },
);

it("an aborted signal beats finished work, and ends a pause without a timer", async () => {
  const { timers, clock, stop, limits } = setUp();
  stop.abort();
  expect(await race(Promise.resolve("work"), limits, (first) => first)).toBe("signal");
  const paused = pause(clock, 5, stop.signal);
  expect(timers.size).toBe(0);
  await paused;
});

it("a race without a timeout sets no timer", async () => {
  const { timers, clock } = setUp();
  const result = race(Promise.resolve("work"), { clock }, (first) => first);
  expect([timers.size, await result]).toEqual([0, "work"]);
});

it("the last wait takes the listener off its signal, and a later wait is still told", () => {
  const stop = new AbortController();
  const listeners = () => getEventListeners(stop.signal, "abort").length;
  const told: number[] = [];
  const wait = (n: number) => onAbort(stop.signal, () => told.push(n));
  const forgetFirst = wait(1);
  wait(2)();
  expect(listeners()).toBe(1);
  forgetFirst();
  expect(listeners()).toBe(0);
  wait(3);
  forgetFirst();
  stop.abort();
  expect([told, listeners()]).toEqual([[3], 0]);
});
