/**
 * The planner: a pure function from the nodes and the ensembles to a list of moves. The rules M2 to M10 are those of
 * docs/operations/PLACEMENT.md, and decision 0036 gives the reasons.
 *
 * Each move improves one of four measures: the missing replicas, the lack of space, the spread over zones, and the
 * balance. It worsens no earlier one. So the plan converges, also if only its first moves are carried out.
 */
import { invariant } from "#common/errors";
import type { EnsembleName, NodeName } from "../identifiers.ts";
import { rootEnsemble } from "./cluster-state.ts";
import type { MoveReason } from "./placement.ts";
import {
  afterIndexing,
  afterWriting,
  bytesAbove,
  type DiskRoom,
  memoryAbove,
  type MemoryRoom,
  type RoomLevel,
} from "./room.ts";

export type NodeCondition =
  /** The node is ready, and has been up for a while. Only such a node is given work for the sake of balance. */
  | "steady"
  /** The node can take a replica that is missing. */
  | "ready"
  /** The node runs, but cannot take a replica, for example because its disk is full. */
  | "unfit"
  | "down"
  /** The node has been down for `replaceAfterMs`. */
  | "lost";

export interface PlanNode {
  readonly name: NodeName;
  /** The nodes without a zone share the zone "". */
  readonly zone: string;
  readonly condition: NodeCondition;
  readonly isLeaving: boolean;
  /** The disk as it will be after the running copies. It is absent if its size is unknown. */
  readonly disk?: DiskRoom | undefined;
  /** The same for its memory. */
  readonly memory?: MemoryRoom | undefined;
  /** The bytes that the node is about to free. They count against a lack of space, but make no room for a copy yet. */
  readonly outgoingBytes?: number;
  /** The number of recent copies to this node that have stalled. */
  readonly stalls?: number;
}

export interface PlanEnsemble {
  readonly name: EnsembleName;
  /** The wanted number of replicas. */
  readonly replicas: number;
  readonly isPlaced: boolean;
  /** The nodes of the view. During a change, they are those of the new view. */
  readonly members: readonly NodeName[];
  /** The members that run, and have a complete copy. */
  readonly complete: readonly NodeName[];
  readonly leader: NodeName | null;
  readonly isChanging: boolean;
  /** The nodes that keep a copy which a recovery has left out. A new replica would overwrite it (M9). */
  readonly leftOut: readonly NodeName[];
  /** The disk space of one copy. It is absent while no member has counted its objects. */
  readonly bytes?: number | undefined;
  /** The memory of one copy. */
  readonly indexBytes?: number | undefined;
  /** The members whose disk was replaced by one that has no room for their copy. */
  readonly evicted?: readonly NodeName[];
}

/** What the planner knows of a cluster. */
export interface Layout {
  readonly nodes: readonly PlanNode[];
  readonly ensembles: readonly PlanEnsemble[];
}

/** One joint change of an ensemble's members. */
export interface PlannedMove {
  readonly ensemble: EnsembleName;
  readonly add: NodeName | null;
  readonly remove: NodeName | null;
  /** A move for `space` is stored as one for `balance`. */
  readonly reason: MoveReason | "space";
}

export interface PlanOptions {
  /** The plan has at most this many moves, which can run at the same time because they concern different ensembles. */
  readonly atOnce?: number;
  /** Whether pinned ensembles move off leaving nodes too. Only `remove` asks for that. */
  readonly drainsPinned?: boolean;
}

/** A plan of a few moves is cut from one that has this many more, because later moves can improve earlier ones. */
const lookAhead = 100;

/** Returns the moves that make the cluster whole and balanced, the most urgent first. */
export function planMoves(layout: Layout, options: PlanOptions = {}): readonly PlannedMove[] {
  const draft = new Draft(layout, options);
  let planned: number;
  do {
    planned = draft.moves.length;
    const byUrgency = draft.ensembles.toSorted((a, b) => spareCopies(a) - spareCopies(b) || largestFirst(a, b));
    for (const ensemble of byUrgency) while (draft.take(ensemble, mendingMove(draft, ensemble)));
    for (const node of draft.nodes) relieve(draft, node);
    for (const ensemble of draft.ensembles) while (draft.take(ensemble, zoneMove(draft, ensemble)));
    for (const zone of new Set(layout.nodes.map((node) => node.zone))) balance(draft, zone);
  } while (draft.moves.length > planned);
  return options.atOnce === undefined ? withoutReturns(draft.moves) : draft.moves.slice(0, options.atOnce);
}

/** Replaces the moves between a replica's departure from a node and its return by their net effect. */
function withoutReturns(moves: readonly PlannedMove[]): PlannedMove[] {
  const byEnsemble = new Map<EnsembleName, PlannedMove[]>();
  for (const move of moves) byEnsemble.set(move.ensemble, [...(byEnsemble.get(move.ensemble) ?? []), move]);
  const replacements = new Map<PlannedMove, PlannedMove[]>();
  for (const own of byEnsemble.values()) {
    const first = own.findIndex(({ remove }, at) => remove !== null && own.slice(at).some(({ add }) => add === remove));
    if (first === -1) continue;
    const detour = own.slice(first);
    const added = detour.flatMap(({ add }) => add ?? []);
    const kept = detour.filter(({ remove }) => {
      const at = added.indexOf(remove ?? "");
      if (at !== -1) added.splice(at, 1);
      return at === -1;
    });
    for (const move of detour) replacements.set(move, []);
    for (const move of kept) {
      const add = added.shift() ?? null;
      const reason = add === null ? "surplus" : move.add === null ? "balance" : move.reason;
      replacements.set(move, [{ ...move, add, reason }]);
    }
  }
  return moves.flatMap((move) => replacements.get(move) ?? move);
}

/** Chooses the members of a new placed ensemble. It takes nodes that are not ready only if the others are too few. */
export function chooseMembers(layout: Layout, replicas: number): readonly NodeName[] {
  const draft = new Draft(layout, {});
  const members: NodeName[] = [];
  while (members.length < replicas) {
    const free = draft.nodes.filter(({ name, isLeaving }) => !isLeaving && !members.includes(name));
    const next = draft.bestOf(free.filter(isTarget), members) ?? draft.bestOf(free, members);
    if (next === undefined) break;
    members.push(next.name);
  }
  return members;
}

/**
 * Whether a move may start now (M2): the ensemble has a leader, its target is ready, and a majority of each view has a
 * complete copy.
 */
export function mayStart(
  { members, complete, leader, isChanging }: PlanEnsemble,
  { add, remove }: Pick<PlannedMove, "add" | "remove">,
  target: PlanNode | undefined,
): boolean {
  if (leader === null || isChanging || (add !== null && (target === undefined || !isTarget(target)))) return false;
  const after = (nodes: readonly NodeName[]): number => changed(nodes, { add, remove }).length;
  return 2 * complete.length > members.length && 2 * after(complete) > after(members);
}

/** Returns these nodes as they are after the move. */
export function changed(nodes: readonly NodeName[], { add, remove }: Pick<PlannedMove, "add" | "remove">): NodeName[] {
  return [...nodes.filter((node) => node !== remove && node !== add), ...(add === null ? [] : [add])];
}

/** Whether every member has a complete copy and nothing is changing, so that the ensemble can afford a voluntary step. */
export function isSettled({ members, complete, leader, isChanging }: PlanEnsemble): boolean {
  return leader !== null && !isChanging && complete.length === members.length;
}

/** Whether a copy leaves the node's disk and memory above this level. Even a full node stores the root ensemble. */
export function fits(
  { name, bytes = Infinity, indexBytes = 0 }: PlanEnsemble,
  { disk, memory }: PlanNode,
  level: RoomLevel,
): boolean {
  return name === rootEnsemble || (bytes <= bytesAbove(disk, level) && indexBytes <= memoryAbove(memory, level));
}

/** A node that is short of memory gives one replica away at a time, and is then measured again. */
export function isShort({ disk, memory, outgoingBytes = 0 }: PlanNode): boolean {
  return bytesAbove(disk, "short") + outgoingBytes < 0 || (outgoingBytes === 0 && memoryAbove(memory, "short") < 0);
}

/**
 * Returns the nodes that are down if they are half of all or more, and otherwise none (M3). A lost node that has been
 * replaced everywhere is not counted, nor is one that is down and being removed.
 */
export function massOutage({ nodes, ensembles }: Layout): readonly PlanNode[] {
  if (!nodes.some(isDown)) return [];
  const holders = new Set(ensembles.flatMap(({ members, isPlaced }) => (isPlaced ? members : [])));
  const up = nodes.filter((node) => !isDown(node));
  const down = nodes.filter(
    (node) => isDown(node) && !node.isLeaving && (node.condition === "down" || holders.has(node.name)),
  );
  return down.length < up.length ? [] : down;
}

export function largestFirst(a: PlanEnsemble, b: PlanEnsemble): number {
  return (b.bytes ?? 0) - (a.bytes ?? 0);
}

export function isTarget({ condition, isLeaving }: PlanNode): boolean {
  return !isLeaving && (condition === "steady" || condition === "ready");
}

export function isSteady({ condition, isLeaving }: PlanNode): boolean {
  return !isLeaving && condition === "steady";
}

export function isDown({ condition }: PlanNode): boolean {
  return condition === "down" || condition === "lost";
}

/** The root ensemble is mended first (M9), and then those that lack the most copies. */
function spareCopies({ name, complete, replicas }: PlanEnsemble): number {
  return name === rootEnsemble ? Number.MIN_SAFE_INTEGER : complete.length - replicas;
}

type DraftEnsemble = { -readonly [K in keyof PlanEnsemble]: PlanEnsemble[K] };
type Step = Omit<PlannedMove, "ensemble">;

interface DraftNode extends PlanNode {
  readonly placed: Set<DraftEnsemble>;
  /** The number of replicas of pinned ensembles. It only decides between nodes that are otherwise equal. */
  pinned: number;
  disk?: DiskRoom | undefined;
  memory?: MemoryRoom | undefined;
  outgoingBytes?: number;
}

/** The layout as it will be after the moves that are planned so far. */
class Draft {
  readonly moves: PlannedMove[] = [];
  readonly nodes: readonly DraftNode[];
  /** The ensembles that may move. The root ensemble is the last one, so that it moves for balance only if it must. */
  readonly ensembles: readonly DraftEnsemble[];
  /** False while half of the nodes or more are down (M3). */
  readonly mayReplace: boolean;
  readonly #byName: ReadonlyMap<NodeName, DraftNode>;
  readonly #atOnce: number | undefined;
  /** The ensembles whose last move is for the zones, each with the index of that move. */
  readonly #zoneMoves = new Map<DraftEnsemble, number>();

  constructor({ nodes, ensembles }: Layout, { atOnce, drainsPinned = false }: PlanOptions) {
    this.nodes = nodes.map((node) => ({ ...node, placed: new Set(), pinned: 0 }));
    this.#byName = new Map(this.nodes.map((node) => [node.name, node]));
    this.#atOnce = atOnce;
    this.mayReplace = massOutage({ nodes, ensembles }).length === 0;
    const all = ensembles
      .map((ensemble) => ({ ...ensemble }))
      .sort((a, b) => Number(a.name === rootEnsemble) - Number(b.name === rootEnsemble));
    for (const ensemble of all) for (const member of ensemble.members) this.#count(ensemble, member, 1);
    this.ensembles = all.filter(({ isPlaced }) => isPlaced || drainsPinned);
  }

  get isFull(): boolean {
    return this.moves.length >= (this.#atOnce ?? Infinity) + lookAhead;
  }

  /** A member that is not a node of the cluster counts as lost. */
  node(name: NodeName): DraftNode {
    return (
      this.#byName.get(name) ?? { name, zone: "", condition: "lost", isLeaving: false, placed: new Set(), pinned: 0 }
    );
  }

  /** Counts those of the members that are in this zone. */
  inZone(members: readonly NodeName[], zone: string): number {
    let count = 0;
    for (const member of members) if (this.node(member).zone === zone) count += 1;
    return count;
  }

  /** The nodes that could hold another replica of the ensemble, now or later. */
  freeFor(ensemble: PlanEnsemble): readonly DraftNode[] {
    return this.nodes.filter((node) => isFreeFor(ensemble, node));
  }

  /** Returns the candidate that goes best with these members: by its zone, its room and its load (M4). */
  bestOf(
    candidates: readonly DraftNode[],
    members: readonly NodeName[],
    ensemble?: PlanEnsemble,
  ): DraftNode | undefined {
    return lowest(candidates, (node) => [
      node.stalls ?? 0,
      this.inZone(members, node.zone),
      ensemble === undefined || fits(ensemble, node, "ample") ? 0 : 1,
      node.placed.size + (ensemble?.isPlaced === false ? node.pinned : 0),
      node.pinned,
    ]);
  }

  /** Returns the member that the ensemble and the balance miss the least. */
  worstOf(members: readonly NodeName[]): DraftNode | undefined {
    const nodes = members.map((member) => this.node(member));
    return lowest(nodes, (node) => [-this.inZone(members, node.zone), isShort(node) ? 0 : 1, -node.placed.size]);
  }

  /** Adds a move to the plan, if there is one and it may start. @returns whether it was added. */
  take(ensemble: DraftEnsemble, step: Step | null): boolean {
    if (step === null || this.isFull) return false;
    if (!mayStart(ensemble, step, step.add === null ? undefined : this.node(step.add))) return false;
    invariant(step.remove === null || ensemble.members.includes(step.remove), "a move removes a member");
    if (step.add !== null) {
      const target = this.node(step.add);
      invariant(
        isFreeFor(ensemble, target) && fits(ensemble, target, "repair"),
        "a move's target is free, and has room",
      );
      target.disk = afterWriting(target.disk, ensemble.bytes ?? 0);
      target.memory = afterIndexing(target.memory, ensemble.indexBytes);
    }
    if (step.remove !== null) this.#release(this.node(step.remove), ensemble.bytes ?? 0);
    if (step.reason === "zone") this.#zoneMoves.set(ensemble, this.moves.length);
    else this.#zoneMoves.delete(ensemble);
    this.moves.push({ ensemble: ensemble.name, ...step });
    this.#apply(ensemble, step);
    return true;
  }

  /**
   * Shifts a replica within a zone without another move: a planned move that takes one from `target` takes that of
   * `source` instead. @returns false if there is no such move.
   */
  amend(source: DraftNode, target: DraftNode): boolean {
    if (this.#zoneMoves.size === 0) return false;
    for (const ensemble of source.placed) {
      const at = this.#zoneMoves.get(ensemble) ?? -1;
      const move = at === -1 ? undefined : this.moves[at];
      if (move?.remove !== target.name || isShort({ ...target, outgoingBytes: 0 })) continue;
      this.#release(target, -(ensemble.bytes ?? 0));
      this.#release(source, ensemble.bytes ?? 0);
      this.moves[at] = { ...move, remove: source.name };
      this.#apply(ensemble, { add: target.name, remove: source.name });
      return true;
    }
    return false;
  }

  #release(node: DraftNode, bytes: number): void {
    Object.assign(node, { outgoingBytes: (node.outgoingBytes ?? 0) + bytes });
  }

  #apply(ensemble: DraftEnsemble, step: Pick<Step, "add" | "remove">): void {
    if (step.add !== null) this.#count(ensemble, step.add, 1);
    if (step.remove !== null) this.#count(ensemble, step.remove, -1);
    Object.assign(ensemble, {
      members: changed(ensemble.members, step),
      complete: changed(ensemble.complete, step),
      isChanging: this.#atOnce !== undefined,
    });
  }

  #count(ensemble: DraftEnsemble, member: NodeName, by: 1 | -1): void {
    const node = this.node(member);
    if (!ensemble.isPlaced) node.pinned += by;
    else if (by === 1) node.placed.add(ensemble);
    else node.placed.delete(ensemble);
  }
}

export function isFreeFor({ members, leftOut }: PlanEnsemble, { name, isLeaving }: PlanNode): boolean {
  return !isLeaving && !members.includes(name) && !leftOut.includes(name);
}

/** Returns the first item with the lowest rank. Ranks are compared element by element. */
function lowest<T>(items: readonly T[], rankOf: (item: T) => readonly number[]): T | undefined {
  let best: { readonly item: T; readonly rank: readonly number[] } | undefined;
  for (const item of items) {
    const rank = rankOf(item);
    const order = rank.reduce((found, value, at) => found || value - (best?.rank[at] ?? Infinity), 0);
    if (order < 0) best = { item, rank };
  }
  return best?.item;
}

/** Returns the next move that gives the ensemble its wanted number of replicas, on nodes that stay. */
function mendingMove(draft: Draft, ensemble: PlanEnsemble): Step | null {
  const { members, replicas, isPlaced, evicted = [] } = ensemble;
  const isLost = ({ name, condition }: PlanNode): boolean =>
    (condition === "lost" && draft.mayReplace) || evicted.includes(name);
  const nodes = members.map((member) => draft.node(member));
  const going = nodes
    .filter((node) => node.isLeaving || (isPlaced && isLost(node)))
    .sort((a, b) => Number(isDown(b)) - Number(isDown(a)));
  const [first] = going;
  const staying = members.filter((member) => !going.some(({ name }) => name === member));
  const reason = first === undefined ? "missing" : first.isLeaving ? "leaving" : "lost";
  if (staying.length < (isPlaced ? replicas : members.length)) {
    const free = draft.freeFor(ensemble);
    const withRoom = free.filter((node) => isTarget(node) && fits(ensemble, node, "repair"));
    const target = draft.bestOf(withRoom, staying, ensemble);
    if (target !== undefined) return { add: target.name, remove: first?.name ?? null, reason };
    // A running copy is given up only if no node could ever take it.
    const dropped = going.find((node) => node.isLeaving && (isDown(node) || free.length === 0));
    return dropped === undefined ? null : { add: null, remove: dropped.name, reason: "leaving" };
  }
  if (first !== undefined) return { add: null, remove: first.name, reason };
  if (!isPlaced || members.length === replicas) return null;
  const surplus = nodes.find(isDown) ?? (isSettled(ensemble) ? draft.worstOf(members) : undefined);
  return surplus === undefined ? null : { add: null, remove: surplus.name, reason: "surplus" };
}

/**
 * Moves replicas off a node that is short of space. The largest go first, so that none of them fits there afterwards.
 * Only a full node, whose copies fall behind, gives one away at the cost of the spread over zones.
 */
function relieve(draft: Draft, source: DraftNode): void {
  if (!isShort(source)) return;
  for (const ensemble of [...source.placed].sort(largestFirst)) {
    if (!isShort(source) || draft.isFull) return;
    if (ensemble.name === rootEnsemble) continue;
    const others = ensemble.members.filter((member) => member !== source.name);
    const isFull = source.condition === "unfit" && bytesAbove(source.disk, "abandon") + (source.outgoingBytes ?? 0) < 0;
    const most = isFull || memoryAbove(source.memory, "abandon") < 0 ? Infinity : draft.inZone(others, source.zone);
    const candidates = draft
      .freeFor(ensemble)
      .filter((node) => isSteady(node) && fits(ensemble, node, "ample") && draft.inZone(others, node.zone) <= most);
    const target = draft.bestOf(candidates, others);
    if (target !== undefined) draft.take(ensemble, { add: target.name, remove: source.name, reason: "space" });
  }
}

/** Returns the next move that spreads the ensemble more evenly over the zones. */
function zoneMove(draft: Draft, ensemble: PlanEnsemble): Step | null {
  const { members, isPlaced } = ensemble;
  const source = isPlaced && isSettled(ensemble) ? draft.worstOf(members) : undefined;
  const most = source === undefined ? 0 : draft.inZone(members, source.zone);
  if (source === undefined || most < 2) return null;
  const isBetter = (node: PlanNode): boolean =>
    node.zone !== source.zone &&
    isSteady(node) &&
    draft.inZone(members, node.zone) <= most - 2 &&
    fits(ensemble, node, "ample");
  const target = draft.bestOf(draft.freeFor(ensemble).filter(isBetter), members);
  return target === undefined ? null : { add: target.name, remove: source.name, reason: "zone" };
}

/** Moves replicas from the fullest nodes of a zone to its emptiest ones. That changes no ensemble's spread. */
function balance(draft: Draft, zone: string): void {
  const nodes = draft.nodes.filter((node) => node.zone === zone && !isDown(node));
  const shiftOne = (shift: (source: DraftNode, target: DraftNode) => boolean): boolean => {
    const sources = nodes.toSorted((a, b) => b.placed.size - a.placed.size);
    return sources
      .filter(isSteady)
      .reverse()
      .some((target) => sources.some((source) => source.placed.size - target.placed.size > 1 && shift(source, target)));
  };
  while (!draft.isFull && shiftOne((source, target) => draft.amend(source, target)));
  while (!draft.isFull && shiftOne((source, target) => moveBetween(draft, source, target)));
}

function moveBetween(draft: Draft, source: DraftNode, target: DraftNode): boolean {
  const step: Step = { add: target.name, remove: source.name, reason: "balance" };
  for (const ensemble of source.placed)
    if (
      isSettled(ensemble) &&
      isFreeFor(ensemble, target) &&
      fits(ensemble, target, "ample") &&
      draft.take(ensemble, step)
    )
      return true;
  return false;
}
