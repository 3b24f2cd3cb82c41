/** Remembers the actors of applications that have gone, so that a crash stays on the page with its chart. */
import { nameOf } from "../history/active-state.ts";
import type { ActorNow, DeparturesData, LogEntry, NodeNow, StreamEntry } from "../history/stream.ts";
import { annotationOf } from "./step-outcome.ts";
import { isTask } from "./task-chart.ts";

const maxKept = 100;

/** Returns the step in which an actor has failed. */
export function failureOf({ lastStep }: ActorNow): LogEntry | undefined {
  return lastStep !== null && annotationOf(lastStep.record, "@status") === "error" ? lastStep : undefined;
}

/** Puts the failure of the chosen actor first, and then the newest ones, because only a few have room. */
export function byUrgency(failures: readonly LogEntry[], chosen: string): LogEntry[] {
  const rank = ({ record }: LogEntry): number => Number(record.actor === chosen);
  return failures.toSorted((a, b) => rank(b) - rank(a) || b.serial - a.serial);
}

export class Departures {
  #actors: readonly ActorNow[];
  #failures: readonly LogEntry[];
  readonly #runs: Map<string, string>;

  constructor({ actors, failures, runs }: DeparturesData = { actors: [], failures: [], runs: [] }) {
    this.#actors = actors;
    this.#failures = failures;
    this.#runs = new Map(runs);
  }

  data(): DeparturesData {
    return { actors: this.#actors, failures: this.#failures, runs: [...this.#runs] };
  }

  /** The last failure of each departed actor, newest first. It stays when React mounts a successor of the same name, but not when the application is loaded again. */
  get failures(): readonly LogEntry[] {
    return this.#failures;
  }

  /** @param running the actors before this entry. */
  take(entry: StreamEntry, running: ReadonlyMap<string, ActorNow>): void {
    if (entry.what === "node" && entry.node.state === "gone")
      this.#keep([...running.values()].filter(({ node }) => node === entry.node.node));
    if (entry.what === "node" && entry.node.state === "live") this.#arrive(entry.node);
    if (entry.what !== "record") return;
    const known = running.get(entry.record.actor);
    const name = nameOf(entry.record.actor);
    if (known === undefined)
      this.#actors = this.#actors.filter((one) => failureOf(one) !== undefined && nameOf(one.actor) !== name);
    // The ordinary end of a child is only a step of its parent.
    else if (entry.record.kind === "stopped" && (!name.includes("/") || failureOf(known))) this.#keep([known]);
  }

  /** Returns the departed actors to list beside the running ones: those that have failed, or all if none runs. */
  beside(running: ReadonlyMap<string, ActorNow>): ActorNow[] {
    const failed = this.#actors.filter((one) => failureOf(one) !== undefined);
    return running.size > 0 ? failed : [...new Set([...failed, ...this.#actors])];
  }

  #arrive({ node, boot, run = boot }: NodeNow): void {
    if (this.#runs.get(node) === run) return;
    this.#runs.set(node, run);
    this.#actors = this.#actors.filter((one) => one.node !== node);
    this.#failures = this.#failures.filter(({ record }) => record.node !== node);
  }

  #keep(actors: readonly ActorNow[]): void {
    const fresh = actors.flatMap((one) => failureOf(one) ?? []);
    const older = this.#failures.filter((old) => !fresh.some(({ record }) => record.actor === old.record.actor));
    const tasksLast = [...actors, ...this.#actors].sort((a, b) => Number(isTask(a)) - Number(isTask(b)));
    this.#actors = tasksLast.slice(0, maxKept);
    this.#failures = [...fresh, ...older].slice(0, maxKept);
  }
}
