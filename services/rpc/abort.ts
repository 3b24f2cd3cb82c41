/** One listener for each signal, however many calls use it: Node.js warns of more than ten. */
const waiting = new WeakMap<AbortSignal, Set<() => void>>();

/** Runs `run` once when the signal fires. @returns a function that forgets it. */
export function onAbort(signal: AbortSignal | undefined, run: () => void): () => void {
  if (signal === undefined) return () => undefined;
  if (signal.aborted) {
    void Promise.resolve().then(run);
    return () => undefined;
  }
  const runs = waiting.get(signal) ?? listen(signal);
  runs.add(run);
  return () => void runs.delete(run);
}

function listen(signal: AbortSignal): Set<() => void> {
  const runs = new Set<() => void>();
  waiting.set(signal, runs);
  const fire = (): void => {
    for (const run of [...runs]) run();
    runs.clear();
  };
  signal.addEventListener("abort", fire, { once: true });
  return runs;
}
