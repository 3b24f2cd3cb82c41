/**
 * Speaks the protocol of `@statelyai/inspect` (actor, event, snapshot), so that Stately's own inspector can watch Quorate too.
 * An adapter beside our stream, not its source: that protocol knows no microsteps, nodes, sequence numbers or causes.
 */
import type { StatelyInspectionEvent } from "@statelyai/inspect";
import type { AnyStateMachine } from "xstate";
import type { TraceRecord } from "#protocol/trace";
import type { ActorNow, StreamEntry } from "../history/stream.ts";
import { locksMachine, messageMachine, nameOf } from "../history/active-state.ts";
import { annotationOf, payloadOf } from "./step-outcome.ts";

/** Of the package whose events these are. */
const protocolVersion = "0.7.2";

export type StatelyEvent = StatelyInspectionEvent;

export class StatelyStream {
  readonly #machines: ReadonlyMap<string, AnyStateMachine>;
  readonly #known = new Set<string>();

  constructor(machines: ReadonlyMap<string, AnyStateMachine>) {
    this.#machines = machines;
  }

  /** Actors that are there already. */
  begin(actors: readonly ActorNow[], time: number): StatelyEvent[] {
    return actors
      .filter(({ machine }) => machine !== locksMachine)
      .flatMap(({ actor, machine, at, context, lastStep }) => [
        ...this.#actor(actor, machine, at, context, time),
        // An actor that has ended takes no further step that would report its status.
        ...(lastStep !== null && annotationOf(lastStep.record, "@status") !== undefined ? this.convert(lastStep) : []),
      ]);
  }

  /** What an entry is there. */
  convert(entry: StreamEntry): StatelyEvent[] {
    if (entry.what !== "record") return [];
    const { record, time } = entry;
    if (record.machine === messageMachine || record.machine === locksMachine) return [];
    const { actor, machine, after, context } = record;
    const events = this.#known.has(actor) ? [] : this.#actor(actor, machine, after, context, time);
    const event = { type: record.event === "" ? "@quorate.snapshot" : record.event, ...payloadOf(record.data) };
    const common = { sessionId: actor, rootId: actor, createdAt: String(time), _version: protocolVersion };
    const id = `${record.node}:${record.boot}:${record.n}`;
    if (record.kind === "step") {
      const sender = annotationOf(record, "@from");
      const sourceId =
        sender === undefined ? record.cause || undefined : [...this.#known].find((other) => nameOf(other) === sender);
      events.push({ type: "@xstate.event", ...common, id, event, sourceId });
    }
    events.push({
      type: "@xstate.snapshot",
      ...common,
      id,
      event,
      snapshot: snapshotOf(record),
    } as unknown as StatelyEvent);
    if (record.kind === "stopped") this.#known.delete(actor);
    return events;
  }

  #actor(
    actor: string,
    machine: string,
    at: readonly string[],
    context: TraceRecord["context"],
    time: number,
  ): StatelyEvent[] {
    this.#known.add(actor);
    const event = {
      type: "@xstate.actor",
      name: actor,
      sessionId: actor,
      rootId: actor,
      parentId: undefined,
      id: actor,
      createdAt: String(time),
      _version: protocolVersion,
      definition: definitionOf(this.#machines.get(machine)),
      snapshot: { status: "active", value: valueOf(at), context },
    };
    return [event as unknown as StatelyEvent];
  }
}

/** The fields of a machine's configuration that hold the program's own data, which the option `context` may hide. */
const dataFields: ReadonlySet<string> = new Set(["context", "input", "output", "params"]);

/** Writes functions by their names, as that package does. A user's machine may hold anything, such as a cycle. */
function definitionOf(machine: AnyStateMachine | undefined): string | undefined {
  // The keys of these objects are the user's names of states and events.
  const byName = new Set<unknown>();
  function withoutData(this: unknown, key: string, value: unknown): unknown {
    if (byName.has(this)) return value;
    if (key === "states" || key === "on") byName.add(value);
    if (dataFields.has(key)) return undefined;
    return typeof value === "function" ? { type: value.name } : value;
  }
  try {
    return machine === undefined ? undefined : JSON.stringify(machine.config, withoutData);
  } catch {
    return undefined;
  }
}

function snapshotOf(record: TraceRecord): object {
  const status = record.kind === "stopped" ? "stopped" : (annotationOf(record, "@status") ?? "active");
  const message = annotationOf(record, "@error");
  return {
    status,
    value: valueOf(record.after),
    context: record.context,
    ...(message !== undefined && { error: { message } }),
  };
}

interface StateValueTree {
  [key: string]: StateValueTree;
}

/** `["leading.tree.ready", "leading.commit.idle"]` as XState's state value. */
export function valueOf(paths: readonly string[]): unknown {
  const root: StateValueTree = Object.create(null) as StateValueTree;
  for (const path of paths) {
    let at = root;
    for (const key of path.split(".")) at = at[key] ??= Object.create(null) as StateValueTree;
  }
  return simplify(root);
}

function simplify(tree: StateValueTree): unknown {
  const names = Object.keys(tree);
  const [only] = names;
  if (names.length === 1 && only !== undefined && Object.keys(tree[only]!).length === 0) return only;
  return Object.fromEntries(names.map((name) => [name, simplify(tree[name]!)]));
}
