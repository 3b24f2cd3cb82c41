/** Names the actors, timers and guards of a simulated machine as its author knows them. */
import type { AnyActorRef, AnyStateNode } from "xstate";
import { activePaths, type Chart, guardName, nodesBelow, pathOf } from "#coverage/engine/chart";
import { isMachine } from "#coverage/engine/model";
import { isAnonymousId, type PendingTimer, type World } from "#coverage/engine/world";
import type { ChartDefinition } from "../chart/definition.ts";
import { delayText, eventName, labelOf } from "../chart/wording.ts";
import { type Cast, signatureOf, type Subject } from "./counterparts.ts";

export interface NamedSubject extends Subject {
  /** The actor's key among the children, the timer's id, or the key by which the guard is overridden. */
  readonly id: string;
  /** The name on the page. */
  readonly shown: string;
}

export interface NamedCast extends Cast {
  readonly present: readonly NamedSubject[];
}

export class Subjects {
  readonly #definition: ChartDefinition;
  readonly #invoked: readonly NamedSubject[];
  readonly #declaredActors: readonly string[];
  readonly #declaredTimers: readonly string[];
  /** The actors without an id that were spawned on the way to each world, in their order. */
  readonly #spawned = new WeakMap<World, readonly AnyActorRef[]>();
  readonly guards: NamedCast;

  constructor(chart: Chart, definition: ChartDefinition) {
    this.#definition = definition;
    this.#invoked = nodesBelow(chart.machine.root).flatMap((node) => invokedBy(node, chart));
    const sources = Object.keys(chart.machine.implementations.actors).map((name) => ({ name, state: "" }));
    this.#declaredActors = [...this.#invoked, ...sources].map(signatureOf);
    const timers = definition.transitions.map(({ eventType }) => signatureOf(this.#timerOf(eventType)));
    this.#declaredTimers = [...new Set(timers)];
    const guarded = definition.transitions.filter(({ id }) => chart.byId.get(id)?.guarded === true);
    const names = new Set(guarded.map(({ id }) => guardName(chart.guardOf(id))).filter(Boolean));
    const present = [
      ...Array.from(names, (name) => ({ id: name, name, shown: name, state: "", src: "named" })),
      ...guarded.map((one) => ({
        id: one.id,
        name: `${labelOf(definition, one)} [${one.guard}]`,
        shown: one.guard,
        state: one.source,
        src: one.guard,
      })),
    ];
    this.guards = { present, declared: [] };
  }

  /** Notes the actors that a step has spawned, so that each keeps its number when an earlier one ends. */
  follow(before: World | undefined, after: World): void {
    const known = (before && this.#spawned.get(before)) ?? [];
    const added = childrenOf(after).flatMap(([, ref]) => (isAnonymousId(ref.id) && !known.includes(ref) ? ref : []));
    this.#spawned.set(after, added.length === 0 ? known : [...known, ...added]);
  }

  /** Returns the running actors, in the order of their start. */
  actors(world: World): NamedCast {
    const active = new Set(["", ...activePaths(world.snapshot.value)]);
    const running = childrenOf(world).filter(([, ref]) => !world.settled.has(ref));
    const present = running.map(([id, ref]): NamedSubject => {
      const invoked = this.#invoked.find((one) => one.id === id && active.has(one.state));
      if (invoked !== undefined) return invoked;
      const src = sourceName(ref.src);
      const rank =
        this.#spawned
          .get(world)
          ?.filter((one) => sourceName(one.src) === src)
          .indexOf(ref) ?? -1;
      const name = rank === -1 ? id : `${src || "actor"}${rank === 0 ? "" : ` ${rank + 1}`}`;
      return { id, name, shown: name, state: "", src };
    });
    return { present, declared: this.#declaredActors };
  }

  /** Returns the pending timers, in the order in which they fire. */
  timers(world: World): NamedCast {
    const present = inOrder(world.timers).map(({ id, event: { type }, delayMs, dueMs }) => ({
      ...this.#timerOf(type),
      id,
      shown: isDelay(type)
        ? eventName(this.#definition, type)
        : `${type} after ${delayText(delayMs ?? dueMs - world.nowMs)}`,
    }));
    return { present, declared: this.#declaredTimers };
  }

  #timerOf(type: string): Subject {
    const declared = isDelay(type)
      ? this.#definition.transitions.find(({ eventType }) => eventType === type)
      : undefined;
    return { name: declared?.label ?? type, state: declared?.source ?? "" };
  }
}

export function inOrder(timers: readonly PendingTimer[]): PendingTimer[] {
  return timers.toSorted((a, b) => a.dueMs - b.dueMs || a.order - b.order);
}

const isDelay = (type: string): boolean => type.startsWith("xstate.after.");

function childrenOf({ snapshot }: World): [string, AnyActorRef][] {
  const children = Object.entries((snapshot?.children ?? {}) as Readonly<Record<string, AnyActorRef | undefined>>);
  return children.filter((child): child is [string, AnyActorRef] => child[1] !== undefined);
}

/** The result is empty for logic that has no name. */
function sourceName(src: unknown): string {
  if (typeof src === "string") return src;
  return isMachine(src) ? (src.config.id ?? "") : "";
}

function invokedBy(node: AnyStateNode, chart: Chart): NamedSubject[] {
  const state = pathOf(node);
  const written = [node.config.invoke ?? []].flat();
  return node.invoke.map(({ id }, at) => {
    const src = sourceName(written[at]?.src);
    const ownId = written[at]?.id;
    // The generator falls back on the id where two actors would have one name.
    const usual = chart.actors.get(id) ?? id;
    const place = `${state || "the machine"}${written.length > 1 ? `, ${at + 1}` : ""}`;
    const shown = usual === id && ownId === undefined ? `${src || "actor"} (${place})` : usual;
    return { id, name: ownId ?? src, shown, state, src };
  });
}
