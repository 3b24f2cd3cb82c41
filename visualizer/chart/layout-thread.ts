/** Lays charts out in a thread, one after the other, each within a time limit. */
import { Worker } from "node:worker_threads";
import { distPath } from "#common/dist-path";
import type { Clock } from "#protocol/ports";
import type { ChartDefinition } from "./definition.ts";
import type { ChartView, Drawing } from "./drawing.ts";

export interface LayoutJob {
  readonly definition: ChartDefinition;
  readonly view: ChartView;
  /** Shared memory, since the thread reads no messages while it computes: 1 asks for the best drawing so far. */
  readonly hurry: Int32Array;
}

const hurryAfterMs = 400;
export const layoutLimitMs = 30_000;

export class LayoutThread {
  readonly #clock: Clock;
  #worker: Worker | null = null;
  #last: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @returns null when the layout failed or took too long. */
  layout(definition: ChartDefinition, view: ChartView): Promise<Drawing | null> {
    const drawing = this.#last.then(() => (this.#isClosed ? null : this.#run(definition, view))).catch(() => null);
    this.#last = drawing;
    return drawing;
  }

  close(): void {
    this.#isClosed = true;
    void this.#worker?.terminate();
  }

  #run(definition: ChartDefinition, view: ChartView): Promise<Drawing | null> {
    const worker = (this.#worker ??= new Worker(distPath("visualizer/chart/layout-worker.js"), { execArgv: [] })
      // "exit" follows.
      .on("error", () => undefined)
      .on("exit", () => (this.#worker = null)));
    const hurry = new Int32Array(new SharedArrayBuffer(4));
    worker.postMessage({ definition, view, hurry } satisfies LayoutJob);
    const timers = [
      this.#clock.setTimer(() => Atomics.store(hurry, 0, 1), hurryAfterMs),
      this.#clock.setTimer(() => void worker.terminate(), layoutLimitMs),
    ];
    return new Promise((resolve) => {
      const end = (result: Drawing | number): void => {
        for (const timer of timers) this.#clock.clearTimer(timer);
        worker.off("message", end).off("exit", end);
        resolve(typeof result === "number" ? null : result);
      };
      worker.on("message", end).on("exit", end);
    });
  }
}
