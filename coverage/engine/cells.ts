/** The state/event matrix of a chart: which cells have a transition, what the other cells mean, and how often each was observed. */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import type { MachineLike } from "#common/xstate-versions";
import { nodesBelow, pathOf } from "./chart.ts";

/** A state configuration: one leaf state, or one leaf state for each parallel region. */
export interface Configuration {
  /** The leaf paths joined by ` + `, as they appear in traces. */
  readonly id: string;
  /** The display name, which omits the keys of regions: `leading.ready.idle`. Tables of empty cells use it too. */
  readonly name: string;
  /** All active state nodes, beginning with the root. */
  readonly active: readonly AnyStateNode[];
  readonly isFinal: boolean;
  /** Whether an eventless transition always leaves the configuration before it can receive an event. */
  readonly isTransient: boolean;
}

export function configurationsOf(machine: AnyStateMachine): Configuration[] {
  return below(machine.root as AnyStateNode).map(({ leaves, name, active }) => ({
    id: leaves.map(pathOf).join(" + "),
    name: name.slice(1).join("."),
    active,
    isFinal: active.some((node) => node.type === "final" && node.parent === machine.root),
    isTransient: active.some(isTransient),
  }));
}

/** Whether a state has an unguarded eventless transition out of it. XState takes such a transition before any event, even a raised one. */
export function isTransient(node: AnyStateNode): boolean {
  return (node.always ?? []).some(
    ({ guard, target }) => guard === undefined && target !== undefined && !target.includes(node),
  );
}

interface PartialConfiguration {
  readonly leaves: AnyStateNode[];
  readonly name: string[];
  readonly active: AnyStateNode[];
}

function below(node: AnyStateNode): PartialConfiguration[] {
  const children = (Object.values(node.states) as AnyStateNode[]).filter(({ type }) => type !== "history");
  if (children.length === 0) return [{ leaves: [node], name: [node.key], active: [node] }];
  if (node.type === "parallel") {
    return children.reduce<PartialConfiguration[]>(
      (all, region) =>
        all.flatMap((left) =>
          below(region).map((right) => ({
            leaves: [...left.leaves, ...right.leaves],
            // The name omits the region's key, because the key of the leaf state is enough.
            name: [...left.name, ...right.name.slice(1)],
            active: [...left.active, ...right.active],
          })),
        ),
      [{ leaves: [], name: [node.key], active: [node] }],
    );
  }
  return children.flatMap((child) =>
    below(child).map(({ leaves, name, active }) => ({ leaves, name: [node.key, ...name], active: [node, ...active] })),
  );
}

/** A machine's own declaration of what an event means in configurations that have no transition for it. */
export interface EmptyCell {
  readonly kind: "ignored" | "refused" | "forwarded";
  readonly name: string;
  /** The display names of the configurations to which the declaration applies. */
  readonly where: readonly string[];
}

export interface Cell {
  readonly configuration: string;
  readonly event: string;
  /**
   * The classification of the cell:
   * - `handled`: the chart has a transition with a target or an action.
   * - `ignored`: the chart's transitions have neither, or an `EmptyCell` declares the event as ignored.
   * - `refused`, `forwarded`: an `EmptyCell` declares this.
   * - `impossible`: the event cannot arrive, because the state is transient or the event belongs to another state's timer or actor.
   * - `unnamed`: neither the chart nor an `EmptyCell` mentions the cell.
   */
  readonly kind: "handled" | EmptyCell["kind"] | "impossible" | "unnamed";
  /** The name from the cell's `EmptyCell` declaration, or an empty string if it has none. */
  readonly name: string;
  /** How often the event arrived in the configuration. A handled cell counts only the arrivals that took a transition. */
  readonly seen: number;
  /** How often the event arrived and no transition was enabled. Recordings do not contain this count. */
  readonly left: number;
}

/** Observed event counts, keyed by `<configuration id>|<event>`. */
export interface SeenCells {
  /** How often the event took a transition. */
  readonly taken: ReadonlyMap<string, number>;
  /** How often the event enabled no transition. */
  readonly left: ReadonlyMap<string, number>;
}

export interface CellTable {
  readonly configurations: readonly string[];
  readonly events: readonly string[];
  readonly cells: readonly Cell[];
}

/** @param empty the machine's `EmptyCell` declarations by event type. Undeclared cells without a transition are `unnamed`. */
export function cellTable(
  machine: AnyStateMachine | MachineLike,
  { taken, left }: SeenCells,
  empty: Readonly<Record<string, readonly EmptyCell[]>> = {},
): CellTable {
  const configurations = configurationsOf(machine as AnyStateMachine);
  const own = nodesBelow(machine.root as AnyStateNode).flatMap((node) => [...node.transitions.keys()]);
  const events = [...new Set([...own, ...Object.keys(empty)])].filter((event) => event !== "*").sort();
  const cells = events.flatMap((event) =>
    configurations.map((configuration): Cell => {
      const key = `${configuration.id}|${event}`;
      const tookOne = taken.get(key) ?? 0;
      const tookNone = left.get(key) ?? 0;
      const kind = kindOf(configuration, event, empty[event] ?? []);
      return {
        configuration: configuration.name,
        event,
        ...kind,
        seen: kind.kind === "handled" ? tookOne : tookOne + tookNone,
        left: tookNone,
      };
    }),
  );
  return { configurations: configurations.map(({ name }) => name), events, cells };
}

function kindOf(
  { active, isFinal, isTransient: passes, name }: Configuration,
  event: string,
  empty: readonly EmptyCell[],
): Pick<Cell, "kind" | "name"> {
  if (passes) return { kind: "impossible", name: "" };
  const declared = isFinal ? [] : active.flatMap((node) => node.transitions.get(event) ?? []);
  if (declared.length > 0) {
    const does = declared.some(({ target, actions }) => target !== undefined || actions.length > 0);
    return { kind: does ? "handled" : "ignored", name: "" };
  }
  // Timers and invoked actors stop when their state is exited, so their events cannot arrive in other states.
  if (event.startsWith("xstate.")) return { kind: "impossible", name: "" };
  const listed = empty.find(({ where }) => where.includes(name));
  return { kind: listed?.kind ?? "unnamed", name: listed?.name ?? "" };
}

const cellKinds = ["handled", "ignored", "refused", "forwarded", "unnamed"] as const;
const marks = { handled: ".", ignored: "-", refused: "!", forwarded: ">", unnamed: "?", impossible: " " } as const;

/** Formats the matrix with one row per event and one column per configuration. A `+` marks an observed cell. */
export function cellText(table: CellTable): string {
  const { configurations, events, cells } = table;
  const wide = Math.max(...events.map((event) => shortEvent(event).length));
  const head = configurations.map((name, at) => `  ${String(at + 1).padStart(2)} ${name}\n`).join("");
  const columns = configurations.map((_, at) => String(at + 1).padStart(4)).join("");
  const rows = events.map((event) => {
    const row = cells
      .filter((cell) => cell.event === event)
      .map(({ kind, seen }) => (seen === 0 ? marks[kind] : kind === "handled" ? "+" : `${marks[kind]}+`).padStart(4));
    return `${shortEvent(event).padEnd(wide)}${row.join("")}`.trimEnd();
  });
  return (
    `${head}${"".padEnd(wide)}${columns}\n${rows.join("\n")}\n` +
    `cells seen: ${cellSums(table)
      .map(({ kind, seen, total }) => `${seen} of ${total} ${kind}`)
      .join(", ")}\n` +
    "+ handled, seen   . handled, never seen   - ignored   ! refused   > forwarded   ? unnamed   (with + : seen)   blank: cannot be\n"
  );
}

/** Counts the total and the observed cells of each kind. Kinds without cells are omitted. */
export function cellSums({ cells }: CellTable): { kind: Cell["kind"]; seen: number; total: number }[] {
  return cellKinds
    .map((kind) => {
      const own = cells.filter((cell) => cell.kind === kind);
      return { kind, seen: own.filter(({ seen }) => seen > 0).length, total: own.length };
    })
    .filter(({ total }) => total > 0);
}

/** Lists the unobserved cells of one kind, as abbreviated configuration names per event. */
export function unseenCells({ cells, configurations }: CellTable, kind: Cell["kind"]): Map<string, string[]> {
  const unseen = new Map<string, string[]>();
  for (const cell of cells.filter((one) => one.kind === kind && one.seen === 0))
    unseen.set(cell.event, [...(unseen.get(cell.event) ?? []), cell.configuration]);
  return new Map([...unseen].map(([event, where]) => [event, shortList(where, configurations)]));
}

/** Abbreviates a list that has most configurations of a top-level state to `leading.*` or `leading.* but ...`. */
function shortList(where: readonly string[], all: readonly string[]): string[] {
  const topOf = (name: string): string => name.split(".")[0] ?? "";
  return [...new Set(where.map(topOf))].flatMap((top) => {
    const listed = where.filter((name) => topOf(name) === top);
    const others = all.filter((name) => topOf(name) === top && !listed.includes(name));
    if (listed.length === 1 || others.length >= listed.length - 1) return listed;
    return [
      others.length === 0
        ? `${top}.*`
        : `${top}.* but ${others.map((name) => name.slice(top.length + 1)).join(" and ")}`,
    ];
  });
}

/** Abbreviates the event type of a timer or an actor: `xstate.after.tick.peer.leading.commit.idle` becomes `after tick (idle)`. */
export function shortEvent(event: string): string {
  // XState names an actor without an id by its position and its state.
  const [, end, owner] = /^xstate\.(done|error|snapshot)\.(?:actor\.|state\.)?(?:\d+\.[^.]+\.)?(.*)/s.exec(event) ?? [];
  if (end !== undefined) return `${end} (${owner})`;
  const after = /^xstate\.after\.([^.]+)\./.exec(event);
  return after === null ? event : `after ${after[1]} (${event.slice(event.lastIndexOf(".") + 1)})`;
}
