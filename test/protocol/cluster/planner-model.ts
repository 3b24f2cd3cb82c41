/** Layouts for the tests of the planner, and an independent model of what a move does to one. */
import type { Layout, PlanEnsemble, PlannedMove, PlanNode } from "#protocol/cluster/planner";

export function node(name: string, parts: Partial<PlanNode> = {}): PlanNode {
  return { name, zone: "", condition: "steady", isLeaving: false, ...parts };
}

export function ensemble(name: string, members: readonly string[], parts: Partial<PlanEnsemble> = {}): PlanEnsemble {
  return {
    ...{ name, members, complete: members, replicas: members.length, leader: members[0] ?? null },
    ...{ isPlaced: true, isChanging: false, leftOut: [], bytes: 0, ...parts },
  };
}

/** A disk whose reserve is 100 bytes. */
export function withFree(one: PlanNode, freeBytes: number): PlanNode {
  return { ...one, disk: { freeBytes, totalBytes: 2000, reserveBytes: 100 } };
}

export const isUp = ({ condition }: PlanNode): boolean => condition !== "down" && condition !== "lost";

/** A layout in which the members on nodes that are down have no copy, and only a majority has a leader. */
export function layoutOf(nodes: readonly PlanNode[], ensembles: readonly PlanEnsemble[]): Layout {
  const up = new Set(nodes.filter(isUp).map(({ name }) => name));
  return {
    nodes,
    ensembles: ensembles.map((one) => {
      const complete = one.complete.filter((member) => up.has(member));
      const leader = complete.find((member) => member === one.leader) ?? complete[0] ?? null;
      return {
        ...one,
        complete,
        leader: one.leader !== null && 2 * complete.length > one.members.length ? leader : null,
      };
    }),
  };
}

/** Carries out the moves. `check` sees each with its ensemble before and after it. */
export function applyMoves(
  layout: Layout,
  moves: readonly PlannedMove[],
  check: (move: PlannedMove, before: PlanEnsemble, after: PlanEnsemble) => void = () => undefined,
): Layout {
  const byName = new Map(layout.ensembles.map((one) => [one.name, one]));
  const written = new Map<string | null, number>();
  for (const move of moves) {
    const before = byName.get(move.ensemble) as PlanEnsemble;
    written.set(move.add, (written.get(move.add) ?? 0) + (before.bytes ?? 0));
    written.set(move.remove, (written.get(move.remove) ?? 0) - (before.bytes ?? 0));
    const moved = (list: readonly string[]): string[] =>
      list.filter((one) => one !== move.remove).concat(move.add ?? []);
    const complete = moved(before.complete);
    const leader = before.leader === move.remove ? (complete[0] ?? null) : before.leader;
    const after = { ...before, members: moved(before.members), complete, leader };
    check(move, before, after);
    byName.set(move.ensemble, after);
  }
  const nodes = layout.nodes.map((one) =>
    one.disk === undefined
      ? one
      : { ...one, disk: { ...one.disk, freeBytes: one.disk.freeBytes - (written.get(one.name) ?? 0) } },
  );
  return { nodes, ensembles: [...byName.values()] };
}

/** The number of placed replicas on each node. */
export function loadsOf({ nodes, ensembles }: Layout): Record<string, number> {
  const loads = Object.fromEntries(nodes.map(({ name }) => [name, 0]));
  for (const { members, isPlaced } of ensembles)
    for (const member of isPlaced ? members : []) loads[member] = (loads[member] ?? 0) + 1;
  return loads;
}
