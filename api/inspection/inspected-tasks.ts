/** Follows the tasks of one actor: the children that run no machine, such as promises and callbacks. */
import type { AnyActorRef, AnyStateMachine } from "xstate";
import { inputOf } from "#common/xstate-internals";
import type { Reading } from "#visualizer/application/plain-data";
import { freeName } from "#visualizer/history/active-state";
import { isDeclared, nameOfLogic } from "./hidden-values.ts";
import { isStateMachine } from "./is-machine.ts";

export interface TaskReport {
  readonly name: string;
  /** `active`, `done`, `error` or `stopped`. */
  readonly status: string;
  /** The input, and the output or the error. It is absent once the task is no longer listed. */
  readonly values?: Values;
  /** The reading of `values`, if the task has ended. */
  readonly reading?: Reading;
}

type Values = Readonly<Record<string, unknown>>;

interface TaskSnapshot {
  readonly status: string;
  readonly input?: unknown;
  readonly output?: unknown;
  readonly error?: unknown;
}

interface Task {
  /** It is absent once the task has ended, because it holds the input and the result. */
  actor: AnyActorRef | undefined;
  readonly name: string;
  /** The name without the suffix that tells it from a running namesake. */
  readonly baseName: string;
  /** Whether the parent still has it as a child. */
  isChild: boolean;
  /** The status of the last report. */
  reported?: string | undefined;
  /** The last report, if the task has ended. It holds none of the application's objects. */
  ending?: TaskReport;
}

/** The limit applies to the tasks of one actor. Those that have ended make room for new ones. */
const maxTasks = 20;

/**
 * Returns a readable name for a child actor. XState names an invoked actor without an id after its position, such as `0.shop.paying`, so the name of
 * its `src` is used instead.
 */
export function childName({ id, src }: AnyActorRef): string {
  return /^\d+\./.test(id) && typeof src === "string" && !src.startsWith("xstate.") ? src : id;
}

/** XState numbers a task that is spawned without an id, as `x:22`. An inline task without an id is named after its state. */
function taskName(actor: AnyActorRef): string {
  const { id, sessionId, src } = actor;
  const name = id === sessionId && typeof src === "string" ? src : childName(actor).replace(/^\d+\..*\./s, "");
  return name.replaceAll("/", "-");
}

/** The id of a spawned task can be made of the context, so this name does without it. */
export function nameWithoutValues(parent: AnyStateMachine, actor: AnyActorRef): string {
  return isDeclared(parent.root, actor.id) ? taskName(actor) : nameOfLogic(actor, "task");
}

const hasEnded = ({ reported }: Task): boolean => reported !== "active";

/** A task stays listed after its end, because its result is what a person looks for. Its next run replaces it. */
export class InspectedTasks {
  readonly #report: (report: TaskReport) => void;
  readonly #nameOf: (actor: AnyActorRef) => string;
  readonly #read: (values: Values) => Reading;
  readonly #tasks = new Set<Task>();
  /** It also has the dropped tasks: XState keeps a spawned child after its end, which must not be listed again. */
  readonly #known = new WeakMap<object, { readonly task: Task; readonly input: unknown }>();

  /** @param read converts the values of an ended task to bounded plain data. */
  constructor(report: (report: TaskReport) => void, read: (values: Values) => Reading, nameOf = taskName) {
    this.#report = report;
    this.#read = read;
    this.#nameOf = nameOf;
  }

  /** Takes the children that the parent has after a step. */
  sync(children: ReadonlySet<AnyActorRef | undefined>): void {
    for (const task of this.#tasks) {
      if (task.actor === undefined) continue;
      task.isChild = children.has(task.actor);
      this.refresh(task.actor);
    }
    let isFull = this.#isFull;
    for (const child of children) {
      if (isFull) return;
      if (child === undefined || this.#known.has(child)) continue;
      if (isStateMachine((child as { readonly logic?: unknown }).logic)) continue;
      this.#add(child);
      isFull = this.#isFull;
    }
  }

  /** Reports an actor if it is one of these tasks, and its status has changed. */
  refresh(actor: object | undefined): void {
    const { task, input } = (actor && this.#known.get(actor)) ?? {};
    if (task === undefined || !this.#tasks.has(task)) return;
    const snapshot = (actor as AnyActorRef).getSnapshot() as TaskSnapshot;
    // A task that is stopped before its start keeps the status `active`.
    const status = snapshot.status === "active" && !task.isChild ? "stopped" : snapshot.status;
    if (status === task.reported) return;
    task.reported = status;
    const { output, error } = snapshot;
    const values = Object.entries({ input, output, error });
    // A result is reported even if it is undefined, because that is often the fault.
    const result = status === "done" ? "output" : status;
    const known = Object.fromEntries(values.filter(([name, value]) => value !== undefined || name === result));
    if (status === "active") return this.#report({ name: task.name, status, values: known });
    const reading = this.#read(known);
    task.actor = undefined;
    task.ending = { name: task.name, status, values: reading.plain, reading };
    return this.#report(task.ending);
  }

  /** Reports all tasks again. */
  announce(): void {
    for (const task of this.#tasks) {
      if (task.ending === undefined) task.reported = undefined;
      else this.#report(task.ending);
      this.refresh(task.actor);
    }
  }

  clear(): void {
    for (const task of this.#tasks.values()) this.#drop(task);
  }

  get #isFull(): boolean {
    return this.#tasks.size >= maxTasks && ![...this.#tasks.values()].some(hasEnded);
  }

  #add(actor: AnyActorRef): void {
    const baseName = this.#nameOf(actor);
    const ended = [...this.#tasks.values()].filter(hasEnded);
    const namesake = ended.find((task) => task.baseName === baseName);
    const replaced = namesake ?? (this.#tasks.size < maxTasks ? undefined : ended[0]);
    if (replaced !== undefined) this.#drop(replaced, replaced === namesake);
    const name = namesake?.name ?? freeName(new Set(Array.from(this.#tasks.values(), (task) => task.name)), baseName);
    const { input = inputOf(actor) } = actor.getSnapshot() as TaskSnapshot;
    const task: Task = { actor, name, baseName, isChild: true };
    this.#tasks.add(task);
    this.#known.set(actor, { task, input });
    this.refresh(actor);
  }

  /** @param isReplaced whether the next report has the same name, which makes a report of the removal needless. */
  #drop(task: Task, isReplaced = false): void {
    this.#tasks.delete(task);
    if (!isReplaced) this.#report({ name: task.name, status: task.reported ?? "stopped" });
  }
}
