/** Logs a warning with the likely cause when the event loop has stalled, because other nodes may elect new leaders during a stall. */
import { performance } from "node:perf_hooks";
import { clearInterval, setInterval } from "node:timers";
import type { Log } from "#machines/protocol/ports";

const checkEveryMs = 50;
/** The minimum interval between two warnings, because one long pause often follows another. */
const warnEveryMs = 10_000;

/**
 * Starts monitoring the event loop.
 * @param maxPauseMs the length of a stall at which a warning is logged.
 * @returns a function that stops the monitoring.
 */
export function watchEventLoop(log: Log, maxPauseMs: number): () => void {
  let lastMs = performance.now();
  let lastCpu = process.cpuUsage();
  let warnedAtMs = -Infinity;
  const check = (): void => {
    const nowMs = performance.now();
    const pauseMs = Math.round(nowMs - lastMs - checkEveryMs);
    const { user, system } = process.cpuUsage(lastCpu);
    lastMs = nowMs;
    lastCpu = process.cpuUsage();
    if (pauseMs < maxPauseMs || nowMs - warnedAtMs < warnEveryMs) return;
    warnedAtMs = nowMs;
    const isBusy = (user + system) / 1000 > pauseMs / 2;
    const why = isBusy
      ? "code in this process kept the event loop busy. If it is your application's, pass `thread: true` to startNode"
      : "the machine did not run this process: it was paused, or other processes took its time";
    log.write("warn", `the node stood still for ${pauseMs} ms: ${why}`, { pauseMs });
  };
  const timer = setInterval(check, checkEveryMs);
  timer.unref();
  return () => clearInterval(timer);
}
