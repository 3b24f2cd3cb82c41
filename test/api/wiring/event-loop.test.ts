/** A node warns of a stall that delays its timers, and names the cause. Source: docs/guides/EMBEDDING.md. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { EventLoopWatch } from "#api/wiring/event-loop";

function watched() {
  const lines: string[] = [];
  const time = { nowMs: 0, cpuMs: 0 };
  const log = { write: (_, message) => void lines.push(message) };
  const watch = new EventLoopWatch(log, { now: () => time.nowMs }, () => time.cpuMs);
  const pass = (ms: number, share: number) => {
    time.nowMs += ms;
    time.cpuMs += share * ms;
  };
  const stall = (ms: number, share = 1) => {
    pass(ms, share);
    watch.timerFired(ms);
  };
  return { lines, watch, pass, stall };
}

it("names the cause, however busy the process was before", () => {
  const pauses = fc.integer({ min: 200, max: 5000 });
  fc.assert(
    fc.property(fc.nat(200), fc.nat(1000), pauses, fc.boolean(), (percent, sinceMs, pauseMs, computes) => {
      const { lines, watch, pass, stall } = watched();
      watch.warnFrom(200);
      pass(1000, percent / 100);
      expect(watch.measure()).toBe(percent < 20 ? "calm" : "urgent");
      pass(sinceMs, percent / 100);
      stall(pauseMs, Number(computes));
      expect(lines).toEqual([expect.stringContaining(`${pauseMs} ms: ${computes ? "code in" : "the machine"}`)]);
    }),
  );
});

it("leaves out the start, short stalls, and those that follow a warning closely", () => {
  const { lines, watch, pass, stall } = watched();
  pass(900, 1);
  watch.warnFrom(200);
  watch.timerFired(900);
  for (const ms of [199, 600, 700, 9300]) stall(ms);
  expect(lines.map((line) => /\d+/.exec(line)?.[0])).toEqual(["600", "9300"]);
});
