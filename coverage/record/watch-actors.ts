/** Records the coverage of every actor in a process, without changes to the code that creates the actors. */
import type { CoverageRecorder } from "./recorder.ts";

interface Startable {
  start: (this: Startable) => unknown;
  readonly system: { inspect(observer: { readonly next: (event: never) => void }): unknown };
}

/**
 * Counts the steps of every machine that is started in this process, by machine id. XState can inspect only one system at a time, so
 * this function patches `Actor.start` to inspect the actor's system. Eventless transitions before the start are not counted.
 * @param prototypes those of `Actor` in the copies of XState to watch
 * @returns a function that restores `Actor.start`. Systems that are already inspected stay inspected.
 */
export function watchPrototypes(prototypes: readonly object[], recorder: CoverageRecorder): () => void {
  const systems = new WeakSet<object>();
  // XState 5.13 takes only an observer, and no function.
  const observer = { next: recorder.systemInspector() };
  const restores = (prototypes as readonly Startable[]).map((prototype) => {
    const own = prototype.start;
    prototype.start = function start(this: Startable) {
      if (!systems.has(this.system)) {
        systems.add(this.system);
        this.system.inspect(observer);
      }
      return own.call(this);
    };
    return () => void (prototype.start = own);
  });
  return () => restores.forEach((restore) => restore());
}
