/**
 * Follows actors of the user's program, with all machines that they invoke or spawn, and tells an inspector of their steps. It runs in Node.js and in
 * browsers, and never throws into the program.
 */
import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, InspectionEvent } from "xstate";
import { QuorateError } from "#machines/protocol/errors";
import type { TraceRecord } from "#machines/protocol/trace";
import { transitionId } from "#machines/transition-id";
import { statesOf } from "#services/runtime/tracer";
import type { ApplicationFrame, SendFrame, SendOutcome } from "#visualizer/application-frames";
import { chartDefinition, definitionHash } from "#visualizer/chart/definition";
import { freeName } from "#visualizer/active-state";
import { PlainReader } from "./plain-data.ts";

export interface ActorOptions {
  /** How the actor is called on the page; default: its id, or that of its machine. */
  readonly name?: string;
  /** What of the context is shown; default: all of it, shortened. */
  readonly context?: (context: unknown) => unknown;
  /** Whether the page may send events to the actor and its children; default true. */
  readonly controls?: boolean;
}

/** The way to the inspector. */
export interface Outlet {
  /** False while it takes nothing: steps then wait, and the oldest are left out. */
  isReady(): boolean;
  sendFrame(frame: ApplicationFrame, machine?: AnyStateMachine): void;
}

interface Followed {
  readonly actor: AnyActorRef;
  readonly name: string;
  readonly machine: string;
  readonly options: ActorOptions;
  readonly children: Set<Followed>;
  at: readonly string[];
  effects: string[];
}

const maxActors = 1000;
const maxWaiting = 500;
const flushAfterMs = 25;

/** Recognised by its form: the program may have another copy of XState. */
function machineOf(actor: AnyActorRef | undefined): AnyStateMachine | undefined {
  const logic = (actor as { readonly logic?: Partial<AnyStateMachine> } | undefined)?.logic;
  const isMachine = typeof logic?.transition === "function" && logic.root !== undefined && logic.states !== undefined;
  return isMachine ? (logic as AnyStateMachine) : undefined;
}

/** @throws QuorateError INVALID_ARGUMENT when the actor runs no machine. */
export function checkActor(actor: AnyActorRef): void {
  if (machineOf(actor) === undefined)
    throw new QuorateError(
      "INVALID_ARGUMENT",
      "only actors of a state machine have a chart: this one runs other logic",
    );
}

export class InspectedActors {
  readonly #outlet: Outlet;
  readonly #reader = new PlainReader(() => performance.now());
  readonly #named = new Map<string, Followed>();
  readonly #keys = new WeakMap<AnyStateMachine, string>();
  readonly #newMachines = new Map<string, Parameters<Outlet["sendFrame"]>>();
  #waiting: TraceRecord[] = [];
  /** Of the records that were left out, the last of each actor: it says where that actor is. */
  readonly #overtaken = new Map<string, TraceRecord>();
  #gap = 0;
  #n = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(outlet: Outlet) {
    this.#outlet = outlet;
  }

  /** @returns follows it no more. */
  follow(root: AnyActorRef, options: ActorOptions): () => void {
    const tree = new Map<unknown, Followed>();
    const name = options.name ?? (root.id === root.sessionId ? (machineOf(root)?.id ?? "") : root.id);
    this.#safely(() => this.#add(tree, root, name, options));
    const subscription = root.system.inspect((event) => {
      const followed = tree.get(event.actorRef);
      if (followed !== undefined) this.#safely(() => this.#inspected(tree, followed, event));
    });
    return () => {
      subscription.unsubscribe();
      const followed = tree.get(root);
      if (followed !== undefined) this.#safely(() => this.#remove(tree, followed));
    };
  }

  /** Carries out what the page asks for, and answers. */
  send({ id, actor, event }: SendFrame): void {
    let outcome: SendOutcome = "failed";
    this.#safely(() => (outcome = this.#deliver(this.#named.get(actor), event)));
    this.flush();
    this.#safely(() => this.#outlet.sendFrame({ type: "sent", id, outcome }));
  }

  /** Tells what waits, as soon as the outlet takes it. */
  flush(): void {
    this.close();
    if (!this.#outlet.isReady()) return this.#schedule();
    const records = [...this.#overtaken.values(), ...this.#waiting].sort((a, b) => a.n - b.n);
    const frames = [...this.#newMachines.values()];
    frames.push([{ type: "records", records, gap: this.#gap - this.#overtaken.size }]);
    this.#newMachines.clear();
    this.#overtaken.clear();
    this.#waiting = [];
    this.#gap = 0;
    return frames.forEach((frame) => this.#safely(() => this.#outlet.sendFrame(...frame)));
  }

  /** Leaves no timer behind. Call it after the last actor is followed no more. */
  close(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #schedule(): void {
    this.#timer ??= setTimeout(() => this.flush(), flushAfterMs);
  }

  #safely(work: () => unknown): void {
    try {
      work();
    } catch {
      this.#gap += 1;
    }
  }

  #deliver(followed: Followed | undefined, event: SendFrame["event"]): SendOutcome {
    const status = (): string | undefined => (followed?.actor.getSnapshot() as AnyMachineSnapshot | undefined)?.status;
    if (followed === undefined || status() !== "active") return "stopped";
    if (followed.options.controls === false) return "refused";
    const before = this.#n;
    followed.actor.send(event);
    if (status() === "error") return "failed";
    return this.#n > before ? "taken" : "ignored";
  }

  #inspected(tree: Map<unknown, Followed>, followed: Followed, event: InspectionEvent): void {
    if (event.type === "@xstate.action" && !event.action.type.startsWith("xstate."))
      followed.effects.push(event.action.type);
    if (event.type === "@xstate.snapshot") {
      followed.effects = [];
      this.#renewChildren(tree, followed, event.snapshot);
    }
    if (event.type !== "@xstate.microstep" || event._transitions.length === 0) return;
    const data = Object.fromEntries(Object.entries(this.#reader.read(event.event)).filter(([name]) => name !== "type"));
    const step = { event: String(event.event.type), data, transitions: event._transitions.map(transitionId) };
    this.#record(followed, "step", event.snapshot, { ...step, effects: followed.effects.splice(0) });
  }

  #add(tree: Map<unknown, Followed>, actor: AnyActorRef, id: string, options: ActorOptions, parent?: Followed): void {
    const machine = machineOf(actor);
    if (machine === undefined || tree.has(actor) || this.#named.size >= maxActors) return;
    const name = freeName(this.#named, `${parent === undefined ? "" : `${parent.name}/`}${id.replaceAll("/", "-")}`);
    const followed: Followed = {
      actor,
      name,
      machine: this.#keyOf(machine),
      options,
      children: new Set(),
      at: [],
      effects: [],
    };
    tree.set(actor, followed);
    this.#named.set(name, followed);
    parent?.children.add(followed);
    this.#record(followed, "snapshot", actor.getSnapshot());
    this.#renewChildren(tree, followed, actor.getSnapshot());
  }

  /** A step may have started and stopped children. */
  #renewChildren(tree: Map<unknown, Followed>, parent: Followed, snapshot: unknown): void {
    const { children = {} } = snapshot as { readonly children?: Readonly<Record<string, AnyActorRef>> };
    const there = new Set(Object.values(children));
    for (const child of parent.children) {
      if (there.has(child.actor)) continue;
      parent.children.delete(child);
      this.#remove(tree, child);
    }
    const options = { controls: parent.options.controls ?? true };
    for (const [id, child] of Object.entries(children)) this.#add(tree, child, id, options, parent);
  }

  #remove(tree: Map<unknown, Followed>, followed: Followed): void {
    for (const child of followed.children) this.#remove(tree, child);
    tree.delete(followed.actor);
    this.#named.delete(followed.name);
    this.#record(followed, "stopped", followed.actor.getSnapshot());
  }

  /** The same for a machine that the program makes again and again. */
  #keyOf(machine: AnyStateMachine): string {
    const known = this.#keys.get(machine);
    if (known !== undefined) return known;
    const definition = chartDefinition(machine);
    const key = definitionHash(definition);
    this.#keys.set(machine, key);
    this.#newMachines.set(key, [{ type: "machine", key, definition }, machine]);
    return key;
  }

  #record(followed: Followed, kind: TraceRecord["kind"], snapshot: unknown, step: Partial<TraceRecord> = {}): void {
    const { name: actor, machine, at: before, options } = followed;
    followed.at = statesOf(snapshot);
    this.#n += 1;
    this.#waiting.push({
      ...{ node: "", boot: "", n: this.#n, at: Date.now(), actor, machine, kind, before, after: followed.at },
      ...{ event: "", data: {}, transitions: [], effects: [], cause: "", ...step },
      context: this.#contextOf(snapshot, options),
    });
    this.#schedule();
    if (this.#waiting.length <= maxWaiting) return;
    const oldest = this.#waiting.shift()!;
    const key = `${oldest.machine} ${oldest.actor}`;
    this.#gap += 1;
    if (this.#overtaken.size < 2 * maxActors || this.#overtaken.has(key)) this.#overtaken.set(key, oldest);
  }

  #contextOf(snapshot: unknown, { context = (all) => all }: ActorOptions): TraceRecord["context"] {
    try {
      return this.#reader.read(context((snapshot as { readonly context?: unknown }).context));
    } catch (error) {
      return { "…": `the option context has thrown: ${String(error)}` };
    }
  }
}
