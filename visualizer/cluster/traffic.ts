/** Tells from trace records which messages have really travelled, for the live picture. */
import { nodeOf } from "#protocol/identifiers";
import type { NodeVitals } from "#protocol/trace";
import { groupOfRecord, messageMachine } from "../history/active-state.ts";
import type { LogEntry, StreamEntry } from "../history/stream.ts";
import { isPolling } from "./sequence.ts";

/** The place of all clients in the picture. No node can have this name. */
export const theClient = "(client)";

/** The messages of a client's call, in their order. */
export const callStages = ["request", "copy", "stored", "response"] as const;

export interface Hop {
  readonly from: string;
  readonly to: string;
  /** Any message between the charts of two replicas counts as a `heartbeat`, or as the `echo` that answers one. */
  readonly kind: "heartbeat" | "echo" | (typeof callStages)[number];
  /** The operation and the key of a request. */
  readonly label: string;
}

/** What the picture shows. The calls of clients count in every ensemble, and other messages only in this one. */
export interface TrafficScope {
  readonly ensemble: string;
  readonly leader: string | undefined;
  readonly members: readonly string[];
  readonly nodes: ReadonlySet<string>;
}

/** Reads the entries in their order. A message between nodes counts once it has arrived, so a lost one never moves. */
export class Traffic {
  /** The last count of answered heartbeats, by sender and receiver. */
  readonly #beats = new Map<string, number>();

  take(entry: StreamEntry, scope: TrafficScope): Hop[] {
    if (entry.what !== "record" || isPolling(entry)) return [];
    if (entry.record.actor.startsWith("vitals:")) return this.#beatsOf(entry, scope);
    const hop = entry.record.kind === "step" ? hopOf(entry, scope) : undefined;
    return hop === undefined ? [] : [hop];
  }

  /** The heartbeats of idle ensembles take no step in any chart, so the nodes count them. */
  #beatsOf({ record: { node, context } }: LogEntry, { leader, members }: TrafficScope): Hop[] {
    const { beats = [] } = context as Partial<NodeVitals>;
    return beats.flatMap(([to, count]): Hop[] => {
      const before = this.#beats.get(`${node} ${to}`) ?? Infinity;
      this.#beats.set(`${node} ${to}`, count);
      if (count <= before || node !== leader || !members.includes(to)) return [];
      return [
        { from: node, to, kind: "heartbeat", label: "" },
        { from: to, to: node, kind: "echo", label: "" },
      ];
    });
  }
}

function hopOf(entry: LogEntry, { ensemble, nodes }: TrafficScope): Hop | undefined {
  const { node, machine, event, data, cause } = entry.record;
  const text = (name: string): string => (typeof data[name] === "string" ? data[name] : "");
  const isMessage = machine === messageMachine;
  if (isMessage && event === "request") {
    // The keys of locks begin with a character that no font has.
    const label = `${text("op")} ${text("key").replace("\0", "")}`.trim();
    return nodes.has(text("from")) ? undefined : { from: theClient, to: node, kind: event, label };
  }
  if (isMessage && event === "response")
    return nodes.has(text("to")) ? undefined : { from: node, to: theClient, kind: event, label: "" };
  const from = nodeOf(text("from"));
  if (cause === "" || from === node || !nodes.has(from) || groupOfRecord(entry.record) !== ensemble) return undefined;
  const isCopy = isMessage && event === "put";
  const kind = isCopy ? "copy" : event !== "reply" ? "heartbeat" : text("body") === "stored" ? "stored" : "echo";
  return { from, to: node, kind, label: "" };
}
