/**
 * Translates the events of `createWebSocketInspector` (@statelyai/inspect) into the frames of an application.
 * That protocol has no microsteps and names no transitions, so the transitions are inferred from the states before and after an event.
 */
import type { Json, TraceRecord } from "#protocol/trace";
import { freeName } from "../history/active-state.ts";
import { maxActors } from "./actor-limit.ts";
import type { ApplicationFrame } from "./application-frames.ts";
import { type ChartDefinition, type ChartTransition, definitionHash } from "../chart/definition.ts";
import { isWithin } from "../chart/parts.ts";
import { shorten } from "../chart/text.ts";
import { cutJson } from "./plain-data.ts";
import { isObject, lifecycleChart, readStatelyChart } from "./stately-machine.ts";
import { candidatesByLeaf, isGuarded, payloadOf, type StepAnnotations } from "./step-outcome.ts";

type StatelyMessage = Readonly<Record<string, unknown>>;

interface RemoteActor {
  readonly name: string;
  readonly parent: RemoteActor | undefined;
  readonly definition: ChartDefinition;
  readonly key: string;
  /** The events that have arrived, but whose snapshots have not. */
  readonly mailbox: { readonly type: string; readonly from: string }[];
  at: readonly string[];
  context: TraceRecord["context"];
  hasEnded: boolean;
}

const maxUnlisted = 1_000_000;
const maxMailbox = 100;
const maxText = 500;

/** Returns the message if the JSON text is an event of Stately's protocol, else null. */
export function readStatelyMessage(json: string): StatelyMessage | null {
  try {
    const message: unknown = JSON.parse(json);
    return isObject(message) && typeof message["type"] === "string" && message["type"].startsWith("@xstate.")
      ? message
      : null;
  } catch {
    return null;
  }
}

export class StatelyClient {
  readonly #take: (frame: ApplicationFrame) => void;
  readonly #warn: (text: string) => void;
  readonly #actors = new Map<unknown, RemoteActor>();
  /** The running actors that have found no room. */
  readonly #unlisted = new Set<unknown>();
  #finished = 0;
  #n = 0;
  #time = 0;

  constructor(take: (frame: ApplicationFrame) => void, warn: (text: string) => void) {
    this.#take = take;
    this.#warn = warn;
  }

  receive(message: StatelyMessage, arrivalTime: number): void {
    const { type, sessionId, sourceId, event, snapshot, createdAt } = message;
    this.#time = Number.isSafeInteger(Number(createdAt)) ? Number(createdAt) : arrivalTime;
    if (type === "@xstate.actor") return this.#add(message);
    const actor = this.#actors.get(sessionId);
    if (actor === undefined) {
      const hasEnded = isObject(snapshot) && snapshot["status"] !== "active";
      if (hasEnded && this.#unlisted.delete(sessionId)) this.#tellUnlisted(1);
      else if (this.#unlisted.size + this.#finished === 0)
        this.#warn(
          "Stately's client sent events of an actor that it has not announced: pass its `inspect` to createActor, or raise its maxDeferredEvents",
        );
      return undefined;
    }
    const data = toData(event);
    const eventType = typeof data["type"] === "string" ? data["type"] : "";
    if (type === "@xstate.snapshot" && isObject(snapshot)) this.#step(actor, eventType, data, snapshot);
    if (type !== "@xstate.event") return undefined;
    const source = this.#actors.get(sourceId);
    actor.mailbox.push({ type: eventType, from: source?.name ?? "" });
    actor.mailbox.splice(0, actor.mailbox.length - maxMailbox);
    // An actor that throws during a transition emits no snapshot. Only the event for its parent reports the failure.
    if (source?.parent === actor && eventType.startsWith("xstate.error.actor."))
      this.#step(source, source.mailbox[0]?.type ?? "", {}, { status: "error", error: data["error"] });
    return undefined;
  }

  #add({ sessionId, parentId, name: given, definition: json, snapshot }: StatelyMessage): void {
    if (this.#actors.has(sessionId)) return;
    if (this.#actors.size >= maxActors) this.#forgetEnded();
    if (this.#actors.size >= maxActors) {
      if (this.#unlisted.size < maxUnlisted) this.#unlisted.add(sessionId);
      this.#tellUnlisted(0);
      return this.#warn(`Stately's client has more than ${maxActors} actors: the others are not shown`);
    }
    const { definition, isComplete } = readStatelyChart(typeof json === "string" ? json : "{}");
    const parent = this.#actors.get(parentId);
    const own = shorten(typeof given === "string" && given !== "" ? given : definition.id, maxText).replaceAll(
      "/",
      "-",
    );
    const wanted = parent === undefined ? own : `${parent.name}/${own}`;
    // A state that is entered again invokes a new actor under the same name.
    for (const [id, other] of this.#actors) if (other.name === wanted && other.hasEnded) this.#remove(id, other);
    const name = freeName(new Set([...this.#actors.values()].map((other) => other.name)), wanted);
    if (!isComplete)
      this.#warn(
        `the chart of ${name} arrived incomplete: pass serializationDepthLimit: 100 to createWebSocketInspector`,
      );
    const first = isObject(snapshot) ? snapshot : {};
    const key = definitionHash(definition);
    const at = definition === lifecycleChart ? ["active"] : leavesOf(first["value"]);
    const actor = {
      name,
      parent,
      definition,
      key,
      mailbox: [],
      at,
      context: toData(first["context"]),
      hasEnded: false,
    };
    this.#actors.set(sessionId, actor);
    this.#take({ type: "machine", key, definition });
    this.#record(actor, at, { kind: "snapshot" });
    return undefined;
  }

  #forgetEnded(): void {
    const ended = [...this.#actors].filter(([, actor]) => actor.hasEnded);
    for (const [id, actor] of ended) this.#remove(id, actor);
    if (ended.length > 0) this.#tellUnlisted(ended.length);
  }

  #tellUnlisted(newlyFinished: number): void {
    this.#finished += newlyFinished;
    this.#take({
      type: "records",
      records: [],
      gap: 0,
      unlisted: { running: this.#unlisted.size, finished: this.#finished },
    });
  }

  #remove(id: unknown, actor: RemoteActor): void {
    this.#actors.delete(id);
    this.#record(actor, actor.at, { kind: "stopped" });
  }

  #step(actor: RemoteActor, event: string, data: TraceRecord["data"], snapshot: StatelyMessage): void {
    // React's StrictMode stops each actor once, and starts the same one again.
    const isRestart = actor.hasEnded && snapshot["status"] === "active";
    if (actor.hasEnded && !isRestart) return;
    const [delivered] = actor.mailbox.splice(0, actor.mailbox.findIndex(({ type }) => type === event) + 1).slice(-1);
    const { at: before, context: oldContext, definition } = actor;
    const status = ["done", "error", "stopped"].find((one) => one === snapshot["status"]);
    const isLifecycle = definition === lifecycleChart;
    if (isLifecycle) actor.at = [status ?? "active"];
    else if (snapshot["value"] !== undefined) actor.at = leavesOf(snapshot["value"]);
    if (snapshot["context"] !== undefined) actor.context = toData(snapshot["context"]);
    actor.hasEnded = status !== undefined;
    const isChanged = JSON.stringify(oldContext) !== JSON.stringify(actor.context);
    const transitions = inferTransitions(definition, before, actor.at, isLifecycle ? (status ?? "") : event, isChanged);
    const isInternal = event.startsWith("xstate.") && candidatesByLeaf(definition, before, event).flat().length === 0;
    if (status === undefined && !isRestart && (isInternal || isLifecycle))
      return this.#record(actor, before, { kind: "snapshot" });
    const annotations: StepAnnotations = {
      "@from": delivered?.from ?? "",
      ...(status !== undefined && { "@status": status }),
      ...(status === "error" && { "@error": errorText(snapshot["error"]) }),
    };
    return this.#record(actor, before, {
      kind: "step",
      event,
      transitions,
      data: { ...payloadOf(data), ...annotations },
    });
  }

  #record(actor: RemoteActor, before: readonly string[], part: Pick<TraceRecord, "kind"> & Partial<TraceRecord>): void {
    const record: TraceRecord = {
      node: "",
      boot: "",
      n: (this.#n += 1),
      at: this.#time,
      actor: actor.name,
      machine: actor.key,
      event: "",
      data: {},
      transitions: [],
      effects: [],
      cause: "",
      before,
      after: actor.at,
      context: actor.context,
      ...part,
    };
    this.#take({ type: "records", records: [record], gap: 0 });
  }
}

/** Selects, for each region, the first candidate that explains the new states. */
function inferTransitions(
  definition: ChartDefinition,
  before: readonly string[],
  after: readonly string[],
  event: string,
  isContextChanged: boolean,
): string[] {
  const reaches = ({ targets }: ChartTransition): boolean =>
    targets.length > 0 && targets.every((target) => after.some((leaf) => isWithin(leaf, target)));
  const ids = candidatesByLeaf(definition, before, event).flatMap((all, at) => {
    const open = all.findIndex((one) => !isGuarded(one));
    const candidates = open === -1 ? all : all.slice(0, open + 1);
    const hasLeft = before[at] !== undefined && !after.includes(before[at]);
    const fits = (one: ChartTransition): boolean =>
      one.targets.length === 0 ? !hasLeft && (isContextChanged || !isGuarded(one)) : reaches(one);
    // Eventless transitions or a history state may have led on from the target.
    const fallback = hasLeft ? candidates.find(({ targets }) => targets.length > 0) : all[open];
    return (candidates.find(fits) ?? fallback)?.id ?? [];
  });
  return [...new Set(ids)];
}

function leavesOf(value: unknown, depth = 0): string[] {
  if (typeof value === "string") return [value];
  if (!isObject(value) || depth > 32) return [];
  return Object.entries(value).flatMap(([key, inner]) => {
    const leaves = leavesOf(inner, depth + 1);
    return leaves.length === 0 ? [key] : leaves.map((leaf) => `${key}.${leaf}`);
  });
}

/** The client serializes an `Error` as `{}`, because its message is not enumerable. */
function errorText(error: unknown): string {
  const message = isObject(error) ? error["message"] : error;
  return typeof message === "string" ? shorten(message, maxText) : "Stately's client did not send the message";
}

function toData(value: unknown): TraceRecord["data"] {
  return isObject(value) ? (cutJson(value as Json) as TraceRecord["data"]) : {};
}
