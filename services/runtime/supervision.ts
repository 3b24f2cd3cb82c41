/** Runs the supervisor chart, and starts and stops its children. Source: riak_ensemble "Process hierarchy". */
import type { Actor } from "xstate";
import { type StateOf, topState } from "#machines/states";
import { supervisorEffects, supervisorMachine } from "#machines/supervisor/machine";
import type { Clock, Log } from "#protocol/ports";
import { messageOf } from "#common/realms";
import type { Settings } from "#protocol/settings";
import { hosted, makeChart } from "./actors.ts";
import type { Tracer } from "./tracer.ts";

export interface Child {
  readonly name: string;
  /** Resolves when the child is running. A rejection is handled like a failure of the running child. */
  start(): Promise<void>;
  /** Stops the child. Must not reject. */
  stop(): Promise<void>;
}

export interface SupervisorOptions {
  /** The actor id in traces, such as `supervisor:n1`. */
  readonly id: string;
  readonly children: readonly Child[];
  readonly clock: Clock;
  readonly log: Log;
  readonly tracer: Tracer;
  settings(): Settings;
  /** Called after each step of the chart, with its state. */
  changed?(state: string, reason: string): void;
}

export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #actor: Actor<typeof supervisorMachine>;
  /** The last queued start or stop of each child. The operations on one child are chained, so they never overlap. */
  readonly #busy = new Map<string, Promise<void>>();
  /** The children whose stop is queued or running. */
  readonly #stopping = new Set<string>();
  #hasStarted = false;
  #unfollow: () => void = () => {};
  #ended: (() => void)[] = [];

  constructor(options: SupervisorOptions) {
    this.#options = options;
    const machine = hosted(supervisorMachine, supervisorEffects, {
      actions: {
        startChild: (_, { child }: { readonly child: string }) => this.#startChild(child),
        stopChild: (_, { child }: { readonly child: string }) => this.#stopChild(child),
      },
    });
    this.#actor = makeChart(machine, {
      id: options.id,
      clock: options.clock,
      input: { children: options.children.map((child) => child.name), settings: options.settings() },
      stepped: () => options.changed?.(this.state, this.#actor.getSnapshot().context.reason),
      ended: () => this.#end(),
      crashed: (error) => {
        options.log.write("error", "a supervisor failed", { id: options.id, error: String(error) });
        this.#end();
      },
    });
  }

  /** The chart's top-level state: `starting`, `running`, `restarting`, `backOff`, `stopping` or `stopped`. */
  get state(): StateOf<typeof supervisorMachine> {
    return topState(this.#actor.getSnapshot().value);
  }

  start(): void {
    this.#unfollow = this.#options.tracer.follow(this.#options.id, "supervisor", this.#actor, () => {
      const { running, failures, reason } = this.#actor.getSnapshot().context;
      return { running, failures, reason };
    });
    this.#hasStarted = true;
    this.#actor.start();
  }

  failed(child: string, error: unknown): void {
    if (this.#actor.getSnapshot().status !== "active") return;
    const reason = messageOf(error);
    this.#options.log.write("error", `${child} failed`, { supervisor: this.#options.id, reason });
    this.#actor.send({ type: "childFailed", child, reason });
  }

  /** Stops the children in reverse order. */
  async stop(): Promise<void> {
    // An actor that was never started reports itself as active, but takes no event.
    if (this.#hasStarted && this.#actor.getSnapshot().status === "active") {
      const ended = new Promise<void>((resolve) => this.#ended.push(resolve));
      this.#actor.send({ type: "stop" });
      await ended;
    }
    // Wait for any child that was still starting: `#startChild` stops it when its start completes.
    await Promise.all(this.#busy.values());
  }

  #child(name: string): Child | undefined {
    return this.#options.children.find((child) => child.name === name);
  }

  #startChild(name: string): void {
    this.#enqueue(name, async (child) => {
      if (!this.#isStarting(name)) return;
      try {
        await child.start();
      } catch (error) {
        this.failed(name, error);
        return;
      }
      // While this child was starting, the supervisor may have stopped, or begun a restart at an earlier child. The chart does not count this child
      // as running then, and will not stop it. So stop it here.
      if (this.#isStarting(name)) this.#actor.send({ type: "childStarted", child: name });
      else await child.stop();
    });
  }

  #stopChild(name: string): void {
    // A stop in the middle of a restart asks again for the child that is being stopped.
    if (this.#stopping.has(name)) return;
    this.#stopping.add(name);
    this.#enqueue(name, async (child) => {
      try {
        await child.stop();
      } finally {
        this.#stopping.delete(name);
        this.#actor.send({ type: "childStopped", child: name });
      }
    });
  }

  #isStarting(name: string): boolean {
    const { status, context } = this.#actor.getSnapshot();
    return status === "active" && this.state === "starting" && context.children[context.running] === name;
  }

  /** Queues an operation on a child. It runs after the current turn, and after the child's earlier operations. */
  #enqueue(name: string, run: (child: Child) => Promise<void>): void {
    const child = this.#child(name);
    if (child === undefined) return;
    const before = this.#busy.get(name) ?? Promise.resolve();
    const deferred = new Promise<void>((resolve) => this.#options.clock.defer(resolve));
    const busy = Promise.all([before, deferred])
      .then(() => run(child))
      .catch((error: unknown) => {
        this.#options.log.write("error", `${name} failed to stop`, {
          supervisor: this.#options.id,
          error: String(error),
        });
      });
    this.#busy.set(name, busy);
  }

  #end(): void {
    this.#unfollow();
    const ended = this.#ended;
    this.#ended = [];
    for (const resolve of ended) resolve();
  }
}
