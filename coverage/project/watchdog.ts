/**
 * Notices that a user's code does not return, as a loop may not for a made-up payload. No timer can fire then, so a
 * second thread watches the heartbeat, and interrupts the main thread through V8's inspector.
 */
import { Worker } from "node:worker_threads";
import { isInStep } from "../engine/freeze.ts";
import { beat, heartbeats } from "../engine/heartbeat.ts";
import { framesIn } from "../engine/user-frames.ts";

/** The seconds that one step may take, and those of other code, such as the top level of a module. */
export interface Patience {
  readonly step: number;
  readonly other: number;
}

const callbackName = "$quorateStalled";

/** The thread counts ticks, so the time in which the process is suspended does not count. */
const thread = `
const { heartbeats, first } = require("node:worker_threads").workerData;
let [last, seconds] = [0, 0];
setInterval(() => {
  const now = Atomics.load(heartbeats, 0);
  [last, seconds] = [now, now === last ? seconds + 1 : 0];
  if (seconds < first) return;
  const session = new (require("node:inspector").Session)();
  session.connectToMainThread();
  session.post("Runtime.evaluate", { expression: "globalThis.${callbackName}?.(" + [now, seconds] + ")" });
  session.disconnect();
}, 1000);`;

/**
 * @param onStall gets the reason, in the middle of the user's code. It must end the process.
 * @param onDelay hears each second, from the third on, where the user's code is that has not returned yet.
 * @returns a function that ends the watch
 */
export function watchForStalls(
  onStall: (reason: string) => void,
  patience: Patience = { step: 15, other: 60 },
  onDelay?: (reason: string) => void,
): () => void {
  Reflect.set(globalThis, callbackName, (count: number, seconds: number): void => {
    if (count !== Atomics.load(heartbeats, 0)) return;
    const places = framesIn(new Error().stack ?? "").flatMap(({ place }) => place ?? []);
    const at = places.length === 0 ? "" : ` (at ${[...new Set(places)].slice(0, 3).join(", called at ")})`;
    if (places.length > 0) onDelay?.(`its code has not returned after ${seconds} s${at}`);
    if (seconds < patience.step) return;
    if (isInStep())
      onStall(
        `a guard, an assignment or an invariant has not returned after ${patience.step} s${at}. If it loops on a ` +
          "made-up payload, give the machine a model with real ones. If it waits for the clock: time stands still in a step",
      );
    // Without a frame of the user's files, the command is busy with work of its own, which ends.
    else if (seconds >= patience.other && places.length > 0)
      onStall(`its code has not returned after ${patience.other} s${at}`);
  });
  const timer = setInterval(beat, 500).unref();
  const first = onDelay === undefined ? patience.step : 3;
  const worker = new Worker(thread, { eval: true, execArgv: [], workerData: { heartbeats, first } });
  worker.unref();
  // Node.js can be built or started without its inspector. The command then runs unwatched.
  worker.on("error", () => undefined);
  return () => {
    clearInterval(timer);
    Reflect.deleteProperty(globalThis, callbackName);
    void worker.terminate();
  };
}
