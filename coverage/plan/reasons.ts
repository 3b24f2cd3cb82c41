/** Explains why an item is not covered. Without a proof that the chart is at fault, the reason names the model option to fill in. */
import type { AnyStateNode } from "xstate";
import { guardName, type TransitionInfo } from "../engine/chart.ts";
import { identifiersIn, syntaxOfGuard } from "../engine/functions.ts";
import { literal } from "../engine/values.ts";
import { matches } from "../engine/declared.ts";
import type { FailedStep, Graph } from "./explore.ts";
import { criterionOf, item } from "../engine/items.ts";
import type { Proofs } from "../engine/proofs.ts";

export interface Reason {
  readonly reason: string;
  /** Whether the chart's structure proves that no input reaches the item. */
  readonly unreachable: boolean;
}

const open = (reason: string): Reason => ({ reason, unreachable: false });
const proven = (reason: string | undefined): Reason | undefined =>
  reason === undefined ? undefined : { reason, unreachable: true };

export class Reasons {
  readonly #graph: Graph;
  readonly #proofs: Proofs;
  readonly #reached: ReadonlySet<string>;
  readonly #givenUp: ReadonlySet<string>;

  /** @param reached the items that any explored or planned step covers */
  constructor(graph: Graph, proofs: Proofs, reached: ReadonlySet<string>, givenUp: ReadonlySet<string>) {
    this.#graph = graph;
    this.#proofs = proofs;
    this.#reached = reached;
    this.#givenUp = givenUp;
  }

  explain(id: string): Reason {
    if (this.#givenUp.has(id))
      return open(
        "planned several times, but the real context led elsewhere: `abstract` treats states as equal that behave differently",
      );
    if (this.#reached.has(id)) return open("reachable, but no test covers it");
    const name = id.slice(id.indexOf(" ") + 1);
    const { states, transitions, byId } = this.#graph.chart;
    const criterion = criterionOf(id);
    if (criterion === "states")
      return this.#state(states.find(({ path }) => path === name)?.node as AnyStateNode, name);
    if (criterion === "transitions") return this.#transition(byId.get(name) as TransitionInfo);
    if (criterion === "conditions" && !transitions.some((one) => name.startsWith(`${one.id} [`)))
      return open("no step found in which this branch changes the action's result");
    if (criterion !== "cases") return this.#guard(name, criterion === "conditions");
    const failure = [...this.#graph.failures.values()].find(({ input }) => input === name);
    if (failure !== undefined) return open(`sending it threw in "${failure.configuration}": ${failure.message}`);
    return open("no reached state has a transition for it, or its payload function gave undefined everywhere");
  }

  #isReached(path: string): boolean {
    return path === "" || this.#reached.has(item.state(path));
  }

  #state(node: AnyStateNode, path: string): Reason {
    const into = this.#graph.chart.transitions.filter(({ targets }) =>
      targets.some((one) => `${one}.`.startsWith(`${path}.`)),
    );
    const next = into.find((one) => this.#isReached(one.source) && this.#proofs.neverTaken(one) === undefined);
    const why =
      next === undefined ? "only states that are not reached lead to it" : `it needs ${next.id}, which is not taken`;
    return proven(this.#proofs.neverEntered(node)) ?? open(why);
  }

  #transition(transition: TransitionInfo): Reason {
    const { id, source, event, index } = transition;
    const proof = proven(this.#proofs.neverTaken(transition));
    if (proof !== undefined) return proof;
    if (!this.#isReached(source)) return open(`its state "${source}" is not reached`);
    if (this.#reached.has(item.guard(id, "", true)))
      return open("its guard held, but a transition of a state inside or beside it was taken instead");
    if (this.#reached.has(item.guard(id, "", false)))
      return open(`no payload found that makes its guard true. ${this.#advice(transition)}`);
    const blocking = this.#graph.chart.transitions.findLast(
      (other) =>
        other.source === source &&
        other.event === event &&
        other.index < index &&
        this.#reached.has(item.transition(other.id)),
    );
    if (blocking !== undefined)
      return open(`no payload found that makes the guard of ${blocking.id} false. ${this.#advice(blocking)}`);
    const inner = this.#takenInside(transition);
    if (inner === undefined) return open(this.#undelivered(transition));
    return open(`${inner.id} takes its event first${inner.guarded ? `. ${this.#advice(inner)}` : ""}`);
  }

  /** Finds a transition of a state inside that was taken for the same event, unless that event has thrown somewhere. */
  #takenInside({ source, event }: TransitionInfo): TransitionInfo | undefined {
    if (this.#failureOf(event) !== undefined) return undefined;
    return this.#graph.chart.transitions.find(
      (other) =>
        other.source !== source &&
        (source === "" || other.source.startsWith(`${source}.`)) &&
        (event === "" ? other.event === "" : matches(other.event, event)) &&
        this.#reached.has(item.transition(other.id)),
    );
  }

  #failureOf(event: string): FailedStep | undefined {
    const child = actorOf(event)?.id;
    return [...this.#graph.failures.values()].find(({ input }) =>
      child === undefined ? input === event || input.startsWith(`${event}:`) : input.startsWith(`${child}=`),
    );
  }

  #undelivered(transition: TransitionInfo): string {
    const { event } = transition;
    if (event.startsWith("xstate.after."))
      return "in every path that was tried, the state was left before the delay ended";
    if (event.startsWith("xstate.done.state.")) return "no path was found that finishes the states inside";
    if (this.#graph.model.internal?.includes(event) ?? false)
      return "only the machine itself raises its event, and it did not in that state";
    const failed = this.#failureOf(event);
    const cause = failed === undefined ? "that takes it" : `that does not throw (${failed.message})`;
    return `no payload found ${cause}. ${this.#advice(transition)}`;
  }

  #guard(name: string, isArm: boolean): Reason {
    const { transitions } = this.#graph.chart;
    const transition = transitions.find(
      ({ id }) => name.startsWith(`${id} [`) || name.startsWith(`${id} = `),
    ) as TransitionInfo;
    const [, condition, value] = /^(?: \[(.*)\])? = (true|false)$/s.exec(name.slice(transition.id.length)) ?? [];
    if (![true, false].some((one) => this.#reached.has(item.guard(transition.id, "", one)))) {
      const why = this.#transition(transition);
      return why.unreachable ? why : open(`never evaluated: ${why.reason}`);
    }
    const proof = value === "true" && condition === undefined ? proven(this.#proofs.neverTaken(transition)) : undefined;
    const what = condition === undefined ? "the guard" : `"${condition}"`;
    const decides = isArm ? " and lets it decide the guard" : "";
    return proof ?? open(`no payload found that makes ${what} ${value}${decides}. ${this.#advice(transition)}`);
  }

  /** Prints the line of a model that would let a test control a transition. A known payload serves as the template. */
  #advice({ id, event, guarded }: TransitionInfo): string {
    const { chart, model } = this.#graph;
    const guard = chart.guardOf(id);
    const stub = `outsideGuards: ${literal([guardName(guard) || id])}`;
    const line = (option: string, key: string, example: unknown): string =>
      `Fill in the model: ${option}: ${literal({ [key]: { mine: example } }).replaceAll(/,?\n *(?=[\]}])|\n */g, " ")}`;
    if (
      guarded &&
      (event === "" ||
        event.startsWith("xstate.after.") ||
        !identifiersIn(syntaxOfGuard(guard, chart.machine)).includes("event"))
    )
      return `Give the model an input or a payload that sets what the guard reads, or stub the guard: ${stub}`;
    const actor = actorOf(event);
    if (actor === undefined) {
      const cases = (model.events as Readonly<Record<string, object>> | undefined)?.[event] ?? {};
      return line("events", event, Object.values(cases).find((one) => typeof one !== "function") ?? {});
    }
    const name = chart.actors.get(actor.id) ?? actor.id;
    const known = Object.values(model.outcomes?.[name] ?? {}).find(
      (one) => (one as Record<string, unknown>)[actor.kind] !== undefined,
    );
    return line("outcomes", name, known ?? { [actor.kind]: {} });
  }
}

/** Parses the event type of an invoked actor's result. */
function actorOf(event: string): { readonly kind: string; readonly id: string } | undefined {
  const [, kind = "snapshot", id] = /^xstate\.(?:(done|error)\.actor|snapshot)\.(.*)$/s.exec(event) ?? [];
  return id === undefined ? undefined : { kind, id };
}
