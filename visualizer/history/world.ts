/** The world at one moment, and how an entry changes it: the one place that folds entries. Shared by the server and the page. */
import { groupOf, isElection, isMove, locksMachine, membersPrefix, messageMachine } from "./active-state.ts";
import type { ActorNow, StreamEntry, LogEntry, TimelineMark, NodeNow, NoteEntry, WorldData } from "./stream.ts";
import type { Faults } from "../cluster/faults.ts";
import { isTask } from "../application/task-chart.ts";

export const maxActors = 4096;

export class InspectedState {
  readonly nodes: Map<string, NodeNow>;
  readonly actors: Map<string, ActorNow>;
  faults: Faults | undefined;
  /** What silent nodes have last reported. It is old, and stands in only where no node answers. */
  remembered: readonly ActorNow[];
  /** Whether an actor has found no room. */
  isCut: boolean;
  /** This flag saves a full world without tasks a search at each record. */
  #mayHaveTasks = true;

  constructor(data: WorldData = { nodes: [], actors: [] }) {
    this.nodes = new Map(data.nodes.map((node) => [node.node, node]));
    this.actors = new Map(data.actors.map((actor) => [actor.actor, actor]));
    this.faults = data.faults;
    this.remembered = data.remembered ?? [];
    this.isCut = data.isCut === true;
  }

  data(): WorldData {
    const { faults, remembered, isCut } = this;
    return {
      nodes: [...this.nodes.values()],
      actors: [...this.actors.values()],
      ...(faults && { faults }),
      ...(remembered.length > 0 && { remembered }),
      ...(isCut && { isCut }),
    };
  }

  copy(): InspectedState {
    return new InspectedState(this.data());
  }

  take(entry: StreamEntry): void {
    if (entry.what === "record") this.#takeRecord(entry);
    else if (entry.what === "node") this.#takeNode(entry.node);
    else if (entry.what === "note") this.#takeNote(entry);
  }

  /** Whether a snapshot's record says nothing new. */
  knows({ record }: Pick<LogEntry, "record">): boolean {
    const known = this.actors.get(record.actor);
    return known !== undefined && isSameList(known.at, record.after) && isSameData(known.context, record.context);
  }

  #takeNote({ faults, kind, unlisted }: NoteEntry): void {
    this.faults = faults ?? this.faults;
    const node = this.nodes.get(unlisted?.node ?? "");
    if (node !== undefined && unlisted !== undefined) this.nodes.set(node.node, { ...node, unlisted });
    if (kind !== "lapse") return;
    this.isCut = false;
    for (const actor of this.actors.values()) this.#forget(actor);
    for (const [name, { state }] of this.nodes) if (state === "live") this.nodes.delete(name);
  }

  #takeNode(node: NodeNow): void {
    const before = this.nodes.get(node.node);
    this.nodes.set(node.node, node);
    if (node.state === "gone" || before?.boot !== node.boot) {
      for (const actor of this.actors.values()) if (actor.node === node.node) this.#forget(actor);
    }
  }

  /** Of the reports on members, only that of the last node to fall silent is kept. */
  #forget(one: ActorNow): void {
    this.actors.delete(one.actor);
    const isMembers = one.machine === locksMachine && one.actor.startsWith(membersPrefix);
    if (isMembers && Object.keys(one.context).length > 0) this.remembered = [one];
  }

  #takeRecord(entry: LogEntry): void {
    const { record } = entry;
    if (record.machine === messageMachine) return;
    if (record.kind === "stopped") {
      this.actors.delete(record.actor);
      return;
    }
    const before = this.actors.get(record.actor);
    if (before === undefined && this.actors.size >= maxActors && (isTask(record) || !this.#dropTask())) {
      this.isCut ||= !isTask(record);
      return;
    }
    this.#mayHaveTasks ||= isTask(record);
    this.actors.set(record.actor, {
      actor: record.actor,
      machine: record.machine,
      node: record.node,
      at: record.after,
      context: record.context,
      lastMove: isMove(record) ? entry : (before?.lastMove ?? null),
      // A snapshot repeats where an actor is; nothing happened.
      lastStep: record.kind === "step" ? entry : (before?.lastStep ?? null),
    });
  }

  /** Makes room for the actor of a machine. @returns whether there was a task to drop. */
  #dropTask(): boolean {
    if (this.#mayHaveTasks) for (const [name, one] of this.actors) if (isTask(one)) return this.actors.delete(name);
    this.#mayHaveTasks = false;
    return false;
  }
}

function isSameList(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((item, index) => item === b[index]);
}

function isSameData(a: object, b: object): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

/** What the timeline shows of an entry, or null. */
export function markOf(entry: StreamEntry): TimelineMark | null {
  const { serial, time } = entry;
  switch (entry.what) {
    case "record": {
      const { record } = entry;
      if (!isElection(record)) return null;
      const { epoch } = record.context;
      const group = groupOf(record.actor);
      const inEpoch = typeof epoch === "number" ? ` in epoch ${epoch}` : "";
      return { serial, time, kind: "leader", text: `${record.node} leads ${group}${inEpoch}`, group };
    }
    case "node":
      return { serial, time, kind: "node", text: `${entry.node.node} is ${entry.node.state}`, group: "" };
    case "gap":
      return { serial, time, kind: "gap", text: gapText(entry.gap), group: "" };
    case "note": {
      const { kind, text, faults, put } = entry;
      if (kind === "lapse" || kind === "unlisted") return null;
      return { serial, time, kind, text, group: "", ...(faults && { faults }), ...(put && { put }) };
    }
  }
}

/** The entry of a mark, as far as a mark tells; none for those whose entries are moves. */
export function entryOf({ serial, time, kind, text, faults }: TimelineMark): StreamEntry[] {
  if (kind === "command" || kind === "violation" || kind === "faults")
    return [{ serial, time, what: "note", kind, text, ...(faults && { faults }) }];
  const [, node, state] = (kind === "node" ? /^(\S+) is (gone|live)$/.exec(text) : null) ?? [];
  return node === undefined
    ? []
    : [{ serial, time, what: "node", node: { node, boot: "", state: state === "live" ? state : "gone" } }];
}

export function gapText({
  node,
  missed,
  by,
}: {
  readonly node: string;
  readonly missed: number;
  readonly by: string;
}): string {
  const who = {
    node: "the node left them out",
    page: "this page read too slowly",
    inspector: "too many to show at once",
  };
  return `${missed} records of ${node} are missing here: ${who[by as keyof typeof who] ?? by}`;
}
