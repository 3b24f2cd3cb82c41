/** Collects the steps of each actor until its episode ends. */
import type { LogEntry } from "../history/stream.ts";
import type { Run } from "./episode.ts";

/** Of a longer run, such as the exchange of a large ensemble, the first and the last half of this many steps are kept. */
const maxSteps = 2000;
const maxRuns = 20_000;

export interface OpenRun extends Run {
  /** The number of steps that are left out in the middle. */
  readonly omitted: number;
}

export class OpenRuns {
  readonly #runs = new Map<string, { readonly steps: LogEntry[]; omitted: number }>();

  /** @returns the actor's run up to this step. Its `steps` grow with later ones. */
  add(end: LogEntry): OpenRun {
    const run = this.#runs.get(end.record.actor) ?? { steps: [], omitted: 0 };
    if (this.#runs.size < maxRuns) this.#runs.set(end.record.actor, run);
    if (run.steps.push(end) > maxSteps) run.omitted += run.steps.splice(maxSteps / 2, 1).length;
    return { ...run, start: run.steps[0]!, end };
  }

  stepsOf(actor: string): readonly LogEntry[] {
    return this.#runs.get(actor)?.steps ?? [];
  }

  /** @returns the steps of the run. */
  close(actor: string): readonly LogEntry[] {
    const steps = this.stepsOf(actor);
    this.#runs.delete(actor);
    return steps;
  }

  /** Ends the runs of a node whose trace has a hole, or those of all nodes. */
  forget(node?: string): void {
    for (const [actor, { steps }] of this.#runs)
      if (node === undefined || steps[0]?.record.node === node) this.#runs.delete(actor);
  }
}
