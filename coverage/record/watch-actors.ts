/** Records the coverage of every actor in a process, without changes to the code that creates the actors. */
import { Actor } from "xstate";
import type { CoverageRecorder } from "./recorder.ts";

interface Startable {
  start: (this: Startable) => unknown;
  readonly system: { inspect(observer: (event: never) => void): unknown };
}

/**
 * Counts the steps of every machine that is started in this process, by machine id. XState can inspect only one system at a time, so
 * this function patches `Actor.start` to inspect the actor's system. Eventless transitions before the start are not counted.
 * @returns a function that restores `Actor.start`. Systems that are already inspected stay inspected.
 */
export function watchActors(recorder: CoverageRecorder): () => void {
  const prototype = Actor.prototype as unknown as Startable;
  const own = prototype.start;
  const systems = new WeakSet<object>();
  const inspect = recorder.systemInspector();
  prototype.start = function start(this: Startable) {
    if (!systems.has(this.system)) {
      systems.add(this.system);
      this.system.inspect(inspect);
    }
    return own.call(this);
  };
  return () => {
    prototype.start = own;
  };
}
