/**
 * Holds the states of a search for violations. Only states that are equal in every part are merged. The model's
 * abstraction and the fields that the invariants read decide only which state is expanded next.
 */
import { Checkpoint } from "../engine/in-place.ts";
import { attempt, isPlain } from "../engine/recording-proxy.ts";
import { abstractOf, type Graph } from "../plan/explore.ts";
import type { AnyModel } from "../engine/model.ts";
import { configurationOf } from "../engine/items.ts";
import { isRecord, keyOf } from "../engine/values.ts";
import type { World } from "../engine/world.ts";
import { observing } from "../engine/evaluate.ts";
import { listRules, type Rule } from "./rules.ts";

export interface Visit {
  readonly world: World;
  readonly parent: Visit | null;
  /** The label of the input that led here, or the name of the start. */
  readonly label: string;
  /** The successors, once the state is expanded. */
  next?: Visit[];
  /** The number of inputs that are put off until the second phase of the search. */
  postponed?: number;
  /** Whether the way here has a stub, a pause, or another payload than the default. */
  readonly isStubbed?: boolean;
  readonly isLate?: boolean;
  readonly isVaried?: boolean;
}

export class Frontier {
  readonly visits = new Map<string, Visit>();
  /** Whether a context has held a function or an instance of a class, either of which can hide a difference. */
  hasHiddenState = false;
  readonly #graph: Graph;
  readonly #model: AnyModel;
  readonly #rules: readonly Rule[];
  readonly #read = new Set<string>();
  readonly #facts = new Set<string>();
  /** The states with a new value of a field that an invariant reads, with a new value of any field, with a new combination of the relevant ones, and all states. */
  readonly #queues: Visit[][] = [[], [], [], []];
  #turn = 0;

  /** @param graph a graph of `model` whose keys leave the context out */
  constructor(graph: Graph, model: AnyModel) {
    this.#graph = graph;
    this.#model = model;
    this.#rules = listRules(model);
  }

  /** Returns a text that is equal only for equal states. */
  keyOf(world: World): string {
    const { context, output } = world.snapshot;
    const timers = world.timers.map(({ id, dueMs, event, isDetached }) => [
      dueMs - world.nowMs,
      event,
      isDetached && id,
    ]);
    const notice = (_: string, what: string): void => void (this.hasHiddenState ||= !what.startsWith("actor"));
    return (
      this.#placeOf(world) + keyOf([context, output, timers, world.storage], { opaque: "name", isExact: true, notice })
    );
  }

  /** A timer without an id is numbered, and its number makes no difference. */
  #placeOf(world: World): string {
    const timers = world.timers.map((timer) => ({ ...timer, id: timer.id.replace(/^(raise|send)\.\d+$/, "$1") }));
    return this.#graph.keyOf({ ...world, timers });
  }

  /** Returns the visit that stands for the state, which is `visit` itself if the state is new. */
  add(visit: Visit): Visit {
    const { world } = visit;
    const { context } = world.snapshot;
    const key = this.keyOf(world);
    const known = this.visits.get(key);
    if (known !== undefined) return known;
    this.visits.set(key, visit);
    this.hasHiddenState ||= [context, ...new Checkpoint(context).contents.values()]
      .flat()
      .some((one) => isRecord(one) && !isPlain(one));
    this.#noteReads(world);
    const configuration = configurationOf(world);
    const isNew = (...fact: unknown[]): boolean =>
      this.#facts.size < this.#facts.add(keyOf(fact, { opaque: "name" })).size;
    const fields = Object.entries((context ?? {}) as object);
    // A list has many more contents than lengths, and would crowd out a counter.
    const news = fields.filter(([name, value]) =>
      isNew(configuration, name, Array.isArray(value) ? value.length : value),
    );
    const isRead = ([name]: readonly [string, unknown]): boolean => this.#read.has(name);
    const ranks = [
      isNew(configuration) || news.some(isRead),
      news.length > 0,
      isNew(this.#placeOf(world), abstractOf(this.#model, world.snapshot), fields.filter(isRead)),
      true,
    ];
    for (const [rank, queue] of this.#queues.entries()) if (ranks[rank]) queue.push(visit);
    return visit;
  }

  /** Returns a state that is not expanded yet. The queues take turns, so that an endless counter starves none. */
  take(): Visit | undefined {
    while (this.#queues.some(({ length }) => length > 0)) {
      const queue = this.#queues[(this.#turn += 1) % this.#queues.length] ?? [];
      while (queue[0]?.next !== undefined) queue.shift();
      if (queue.length > 0) return queue.shift();
    }
    return undefined;
  }

  /** Returns the length up to which every sequence of inputs was taken. */
  completeDepth(): number {
    let layer = [...this.visits.values()].filter(({ parent }) => parent === null);
    const seen = new Set(layer);
    let depth = 0;
    for (; layer.length > 0 && layer.every(({ next }) => next !== undefined); depth += 1)
      layer = layer.flatMap(({ next = [] }) => next).filter((one) => !seen.has(one) && seen.add(one));
    return depth;
  }

  #noteReads(world: World): void {
    if (this.#rules.length === 0) return;
    const get = (fields: object, name: string | symbol): unknown => {
      this.#read.add(String(name));
      return Reflect.get(fields, name);
    };
    const snapshot = { ...world.snapshot, context: new Proxy({ ...world.snapshot.context }, { get }) };
    observing(world, () => {
      for (const invariant of this.#rules) attempt(() => invariant.holds(snapshot, { type: "" }, snapshot));
    });
  }
}
