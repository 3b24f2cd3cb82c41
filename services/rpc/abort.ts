/** One listener for each signal, however many calls use it: Node.js warns of more than ten. */
const callbacksBySignal = new WeakMap<AbortSignal, Set<() => void>>();

/** Runs `run` once when the signal fires. @returns a function that forgets it. */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (signal === undefined) return () => undefined;
  if (signal.aborted) {
    void Promise.resolve().then(callback);
    return () => undefined;
  }
  const callbacks = callbacksBySignal.get(signal) ?? listen(signal);
  callbacks.add(callback);
  return () => void callbacks.delete(callback);
}

function listen(signal: AbortSignal): Set<() => void> {
  const callbacks = new Set<() => void>();
  callbacksBySignal.set(signal, callbacks);
  const fire = (): void => {
    for (const callback of [...callbacks]) callback();
    callbacks.clear();
  };
  signal.addEventListener("abort", fire, { once: true });
  return callbacks;
}
