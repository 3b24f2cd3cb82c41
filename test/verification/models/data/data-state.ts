/** A state of the data model (data-model.ts): as plain numbers, as bytes for the search, and as text for people. */

/**
 * One object of the key: its ballot (epoch and number), and which client's write it holds. A newer ballot is a higher
 * number. 0: none.
 */
const makeObject = (epoch: number, seq: number, write: number): number => (epoch << 5) | (seq << 3) | write;
export const epochOf = (object: number): number => object >> 5;
const seqOf = (object: number): number => (object >> 3) & 3;
export const writeOf = (object: number): number => object & 7;
export const floorOf = (object: number): number => object | 7;
/** The highest sequence number of a ballot. */
const lastSeq = 3;

/** The initial state of a member. Booleans are 1 and 0, and sets of members are bit masks. */
const newMember = {
  // ------------------------------------------------------------------------------------------------- on disk
  /** The epoch that it has promised. */
  promised: 0,
  /**
   * The newest fact that it has accepted: its epoch, and how far the members have changed (see `phases` in
   * data-model.ts).
   */
  factEpoch: 0,
  stage: 0,
  /** In that fact: the epoch in which the new member was proposed. */
  joined: 0,
  trusted: 1,
  object: 0,
  /** What it held before its newest write: an old copy of the disk still has it. */
  older: 0,
  /** The object fails its checksum. The hash tree still names its ballot. */
  damaged: 0,
  /** The latest epoch in which it has finished a copy of the leader, or has led with a quorum read. */
  copiedEpoch: 0,
  /**
   * The ballot up to which tombstones of the promised epoch may have been reaped, as the highest object with that
   * ballot.
   */
  floor: 0,
  // ----------------------------------------------------------------------------------------------- in memory
  /**
   * What it has fetched from its leader and not stored yet; `fetchedNothing` where the leader has none. 0: it copies
   * nobody.
   */
  fetched: 0,
  leads: 0,
  /** For a leader: the object that it sent before its current one, which may still arrive. */
  late: 0,
  /**
   * For a leader: the members that have acknowledged its object or, while it reads a quorum, those that it has read.
   */
  votes: 0,
  /** For a leader: the members that have copied it since they accepted both views. */
  copied: 0,
  /** While it reads a quorum: the highest `copiedEpoch` so far, including its own. */
  base: 0,
};
export type Member = typeof newMember;
export const leads = { no: 0, reading: 1, serving: 2 } as const;
export const fetchedNothing = 1;

const noWrites = {
  /** Clients' writes so far, and which of them are deletions. */
  writes: 0,
  deletes: 0,
  /** The newest object that took effect: it was acknowledged, or read. */
  current: 0,
  /** The writes that no client may see any more. */
  past: 0,
  // Faults that may still happen.
  losses: 0,
  damages: 0,
  slowCopies: 0,
};
type Shared = typeof noWrites;
export interface State extends Shared {
  readonly members: Member[];
}

const memberFields = Object.keys(newMember) as (keyof Member)[];
const sharedFields = Object.keys(noWrites) as (keyof Shared)[];

export const beginState = (members: number, faults: Partial<Shared>): State => ({
  ...noWrites,
  ...faults,
  members: Array.from({ length: members }, () => ({ ...newMember })),
});
export const copyOf = (state: State): State => ({ ...state, members: state.members.map((member) => ({ ...member })) });

/** Returns the size of a packed state. Each field takes one byte, and a word holds four. */
export const wordsOf = (members: number): number =>
  Math.ceil((members * memberFields.length + sharedFields.length) / 4);
export const bytesOf = ({ buffer, byteOffset, byteLength }: Int32Array): Uint8Array =>
  new Uint8Array(buffer, byteOffset, byteLength);

export function pack(state: State, into: Uint8Array): void {
  let at = 0;
  for (const member of state.members) for (const field of memberFields) into[at++] = member[field];
  for (const field of sharedFields) into[at++] = state[field];
}

export function unpack(from: Uint8Array, members: number): State {
  const state = beginState(members, {});
  let at = 0;
  for (const member of state.members) for (const field of memberFields) member[field] = from[at++] ?? 0;
  for (const field of sharedFields) state[field] = from[at++] ?? 0;
  return state;
}

export interface Order {
  /** The member at each position of this permutation. */
  readonly members: readonly number[];
  /** The image of each set of members under this permutation. */
  readonly sets: readonly number[];
}

const setFields = [memberFields.indexOf("votes"), memberFields.indexOf("copied")];

export function reorder(from: Uint8Array, { members, sets }: Order, to: Uint8Array): void {
  const size = memberFields.length;
  to.set(from);
  for (const [place, member] of members.entries()) {
    for (let field = 0; field < size; field += 1) to[place * size + field] = from[member * size + field] ?? 0;
    for (const field of setFields) to[place * size + field] = sets[from[member * size + field] ?? 0] ?? 0;
  }
}

/**
 * Returns the permutations of the members that preserve all views. States that differ only by one of them are equal.
 */
export function ordersOf(members: number, views: readonly number[]): Order[] {
  const all = permutations(Array.from({ length: members }, (_, member) => member));
  const orders = all.map((order) => ({
    members: order,
    sets: Array.from({ length: 1 << members }, (_, set) =>
      order.reduce((renamed, member, place) => renamed | (((set >> member) & 1) << place), 0),
    ),
  }));
  return orders.filter(({ sets }) => views.every((view) => sets[view] === view));
}

function permutations(items: readonly number[]): number[][] {
  if (items.length === 0) return [[]];
  return items.flatMap((item) => permutations(items.filter((other) => other !== item)).map((rest) => [item, ...rest]));
}

// ----------------------------------------------------------------------------------------------------------------
// members

/** Clears the volatile state that a member loses when it restarts, or follows another leader. */
export function stop(member: Member): void {
  const { leads: no, late, votes, copied, fetched, base } = newMember;
  Object.assign(member, { leads: no, late, votes, copied, fetched, base });
}

export function store(member: Member, object: number): void {
  if (object !== 0) member.older = member.object;
  member.object = object;
  member.damaged = 0;
}

/** The leader gives the key a new ballot. @returns false beyond the bound of ballots. */
export function send(leader: Member, a: number, write: number): boolean {
  const { promised, object, late, floor } = leader;
  const last = Math.max(...[object, late, floor].map((one) => (epochOf(one) === promised ? seqOf(one) : 0)));
  if (last === lastSeq) return false;
  if (epochOf(object) === promised) leader.late = object;
  store(leader, makeObject(promised, last + 1, write));
  leader.votes = 1 << a;
  return true;
}

/** A write is acknowledged, or read. From now on every leader must find it, or a newer one. */
export function takeEffect(state: State, object: number): void {
  const [older, newer] = object < state.current ? [object, state.current] : [state.current, object];
  if (writeOf(older) !== writeOf(newer)) state.past |= 1 << writeOf(older);
  state.current = newer;
}

export const isAbsent = ({ deletes }: State, object: number): boolean =>
  writeOf(object) === 0 || has(deletes, writeOf(object));

export function newestFact(members: readonly Member[]): Member {
  return members.reduce((newest, member) => (isNewer(member, newest) ? member : newest), newMember);
}

type ModelFact = Pick<Member, "factEpoch" | "stage">;
export const isNewer = (one: ModelFact, other: ModelFact): boolean =>
  one.factEpoch > other.factEpoch || (one.factEpoch === other.factEpoch && one.stage > other.stage);

// -------------------------------------------------------------------------------------------------------------------
// sets

export const has = (set: number, one: number): boolean => ((set >> one) & 1) === 1;

export function membersThat({ members }: State, isOne: (member: Member) => boolean): number {
  return members.reduce((all, member, b) => (isOne(member) ? all | (1 << b) : all), 0);
}

function countOf(set: number): number {
  let count = 0;
  for (let rest = set; rest !== 0; rest &= rest - 1) count += 1;
  return count;
}

export const hasQuorum = (votes: number, views: readonly number[]): boolean =>
  views.every((view) => countOf(votes & view) * 2 > countOf(view));

export function isLower(one: Int32Array, other: Int32Array): boolean {
  for (let at = 0; at < one.length; at += 1) {
    const difference = (one[at] ?? 0) - (other[at] ?? 0);
    if (difference !== 0) return difference < 0;
  }
  return false;
}

// ------------------------------------------------------------------------------------------------------------- for
// people

export const nameOf = (member: number): string => `n${member + 1}`;

export function describeObject(object: number, state: State): string {
  if (object === 0) return "nothing";
  const write = writeOf(object);
  return `${has(state.deletes, write) ? "deletion" : "write"} ${write} (${epochOf(object)}.${seqOf(object)})`;
}

export function describeMember(m: Member, state: State): string {
  const words = [`epoch ${m.promised}`, `holds ${describeObject(m.object, state)}`];
  if (m.factEpoch > 0) words.push(`stage ${m.stage} of epoch ${m.factEpoch}`);
  if (m.leads === leads.reading) words.unshift("reads a quorum");
  if (m.leads === leads.serving) words.unshift("leads");
  if (m.copiedEpoch > 0) words.push(`copied epoch ${m.copiedEpoch}`);
  if (m.floor > 0) words.push(`reap floor ${epochOf(m.floor)}.${seqOf(m.floor)}`);
  if (m.damaged) words.push("which is damaged");
  if (!m.trusted) words.push("not trusted");
  if (m.fetched !== 0) words.push(`has fetched ${describeObject(m.fetched === fetchedNothing ? 0 : m.fetched, state)}`);
  return words.join(", ");
}
