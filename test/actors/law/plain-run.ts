/** Runs a drawn machine in `createActor`, with timers and promises that end only when the test says so. */
import { type AnyActor, type AnyMachineSnapshot, createActor } from "xstate";
import { type EditionWorld, machineOf } from "./editions.ts";

export type Ending = { readonly result: () => unknown } | { readonly rejection: () => unknown };

export function settled(ending: Ending): Promise<unknown> {
  return "result" in ending ? Promise.resolve(ending.result()) : Promise.reject(ending.rejection() as Error);
}

export class PlainRun implements EditionWorld {
  now = 0;
  readonly actions: string[] = [];
  readonly actor: AnyActor;
  readonly #timers = new Set<{ readonly due: number; readonly fire: () => void }>();
  readonly #promises = new Map<string, (outcome: Promise<unknown>) => void>();

  constructor(seed: number) {
    const clock = {
      setTimeout: (fire: () => void, ms: number): object => {
        const timer = { due: this.now + ms, fire };
        this.#timers.add(timer);
        return timer;
      },
      clearTimeout: (timer: never): void => void this.#timers.delete(timer),
    };
    this.actor = createActor(machineOf(seed, this), { clock });
    this.actor.subscribe({ error: () => undefined });
    this.actor.start();
  }

  get snapshot(): AnyMachineSnapshot {
    return this.actor.getSnapshot() as AnyMachineSnapshot;
  }

  get deadlines(): number[] {
    return Array.from(this.#timers, ({ due }) => due).sort((a, b) => a - b);
  }

  /** The inputs of the promises that have not ended. */
  get waiting(): string[] {
    return [...this.#promises.keys()].sort();
  }

  start(): void {}

  step(): void {}

  action(text: string): void {
    this.actions.push(text);
  }

  promise(token: string, signal: AbortSignal): Promise<unknown> {
    signal.addEventListener("abort", () => this.#promises.delete(token));
    return new Promise((resolve) => this.#promises.set(token, resolve));
  }

  async end(token: string, ending: Ending): Promise<void> {
    this.#promises.get(token)?.(settled(ending));
    this.#promises.delete(token);
    await new Promise(setImmediate);
  }

  /** Moves the time to the next deadline. */
  fireNext(): void {
    this.now = this.deadlines[0] ?? this.now;
    for (const timer of this.#timers) if (timer.due === this.now && this.#timers.delete(timer)) timer.fire();
  }
}
