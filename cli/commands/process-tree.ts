/** Ends a command together with what it has started: a shell does not pass SIGTERM on. Only Linux shows those processes. */
import { readdirSync, readFileSync } from "node:fs";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";

const lookMs = 50;

/** Sends SIGTERM, and SIGKILL after `killTimeoutMs`. Resolves when all have ended, or were killed. */
export async function endTree(root: number, killTimeoutMs: number): Promise<void> {
  const untilMs = performance.now() + killTimeoutMs;
  let left = withDescendants([root]).filter((pid) => send(pid, "SIGTERM"));
  while (left.length > 0 && performance.now() < untilMs) {
    await delay(lookMs);
    left = withDescendants(left).filter((pid) => send(pid, 0) && statOf(pid)[0] !== "Z");
  }
  for (const pid of left) send(pid, "SIGKILL");
}

/** Parents first. */
function withDescendants(roots: readonly number[]): number[] {
  const pids = process.platform === "linux" ? readdirSync("/proc").map(Number).filter(Number.isInteger) : [];
  const parents = pids.map((pid) => ({ pid, parent: Number(statOf(pid)[1]) }));
  const found = new Set(roots);
  for (const known of found) for (const { pid, parent } of parents) if (parent === known) found.add(pid);
  return [...found];
}

/** State, parent and more; nothing of a process that is gone. */
function statOf(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/stat`, "utf8")
      .replace(/^.*\) /s, "")
      .split(" ");
  } catch {
    return [];
  }
}

function send(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
