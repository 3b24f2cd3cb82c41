/** Creates files in the user's project that must not outlast an interrupted command. */
import { mkdirSync, rmdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, resolve, toNamespacedPath } from "node:path";
import { QuorateError } from "#common/errors";
import { unblocked } from "../side-effects/block.ts";
import { signals } from "./runner-process.ts";

/**
 * Creates an empty file, and returns the function that removes it with the folders that it needed.
 * @param isProbe whether the command writes nothing into the file, so that any content is the user's
 */
export function reserve(path: string, isProbe = false): () => void {
  const folder = toNamespacedPath(dirname(resolve(path)));
  const made = mkdirSync(folder, { recursive: true });
  writeFileSync(path, "", { flag: "wx" });
  return () => {
    if (!isProbe || statSync(path, { throwIfNoEntry: false })?.size === 0) rmSync(path, { force: true });
    if (made === undefined) return;
    try {
      for (let at = folder; at.startsWith(toNamespacedPath(made)); at = dirname(at)) rmdirSync(at);
    } catch {
      // The folder is already gone, or somebody has put a file into it.
    }
  };
}

/** Calls `undo` if the process is stopped during `work`, when no `finally` runs. Of nested calls, the inner is first. */
export async function undoIfStopped<T>(undo: () => void, work: () => Promise<T>): Promise<T> {
  let stoppedBy: NodeJS.Signals | undefined;
  const onExit = (): void => unblocked(undo);
  const onSignal = (signal: NodeJS.Signals): void => {
    stoppedBy = signal;
    onExit();
    process.off(signal, onSignal);
    if (process.listenerCount(signal) === 0) unblocked(() => process.kill(process.pid, signal));
  };
  unblocked(() => {
    process.prependListener("exit", onExit);
    for (const signal of signals) process.prependListener(signal, onSignal);
  });
  return work().finally(() => {
    process.off("exit", onExit);
    for (const signal of signals) process.off(signal, onSignal);
    // A listener in the user's code has kept the process alive.
    if (stoppedBy !== undefined)
      throw new QuorateError("CONFIG", `stopped by ${stoppedBy} before the test was written`);
  });
}
