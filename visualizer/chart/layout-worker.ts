/** The thread that lays charts out: a large one takes seconds, which the program that is watched must not spend. */
import { parentPort } from "node:worker_threads";
import type { LayoutJob } from "./layout-thread.ts";
import { layoutChart } from "./layout.ts";

parentPort?.on("message", ({ definition, view, hurry }: LayoutJob) => {
  // A failure ends the thread, and its owner hears of that.
  void layoutChart(definition, view, () => Atomics.load(hurry, 0) === 1).then((drawing) =>
    parentPort?.postMessage(drawing),
  );
});
