/** A state of the commit model (commit-model.ts), and its packed form, in which states that differ only by names or by ballot numbers are equal. */
import { invariant } from "#common/errors";
import type { SerialOrders } from "./serial-orders.ts";

/** Each member stores three objects: the keys A and B, and the commit record. */
export const slotNames = ["A", "B", "the record"] as const;
export const [keys, record, slots] = [[0, 1], 2, [0, 1, 2]] as const;
export const members = [0, 1, 2] as const;
/** The row of `objects` after those of the members. It has the leader's objects, which need not be on any disk yet. */
export const leader = 3;

/**
 * An object is one byte, or 0 if there is none. The high half orders the ballots of its slot. The low half is the number of the operation that has
 * written it, which also orders the versions. In the record, it is the number of the listed commit, or 0.
 */
export const operationOf = (object: number): number => object & 15;
/** A member has lost the object, and is not trusted with it until it has copied the leader. */
export const lost = 15;
export const withNewestBallot = (operation: number): number => (15 << 4) | operation;

/**
 * What the leader knows of one of its objects. `old` and `copied` objects are of an earlier epoch, and all members hold a `copied` one (R17). A
 * client waits for an object that is `written`, and none for one that is `sent`.
 */
export const status = { old: 0, copied: 1, sent: 2, written: 3, settled: 4 } as const;
export const recovery = { record: 0, keys: 1, emptying: 2, done: 3 } as const;
/** The progress of the leader's commit. Only a leader that leaves out the part "turn" gets to `halfApplied`. */
export const stage = { none: 0, recorded: 1, halfApplied: 2, applied: 3 } as const;

export interface CommitState {
  /** The object of a member or the leader is at `3 * row + slot`. */
  readonly objects: number[];
  readonly statuses: number[];
  recovery: number;
  /** The number of the commit that holds the keys, or 0. */
  commit: number;
  stage: number;
  history: SerialOrders;
}

export const stateWords = 4;

export function objectOf({ objects }: CommitState, row: number, slot: number): number {
  return objects[3 * row + slot] ?? 0;
}

export function setObject({ objects }: CommitState, row: number, slot: number, object: number): void {
  objects[3 * row + slot] = object;
}

export function copyOf(state: CommitState): CommitState {
  return { ...state, objects: state.objects.slice(), statuses: state.statuses.slice() };
}

/** Writes the state into `raw`, and into `kept` with the members of each slot sorted. The model never relates one member's slots to each other. */
export function pack(state: CommitState, raw: Int32Array, kept: Int32Array): void {
  invariant(state.history.id < 2 ** 15, "the id of a history fits into its bits");
  let known = 0;
  for (const slot of slots) {
    const word = rankBallots(state, slot);
    const [a, b, c] = [word & 255, (word >> 8) & 255, (word >> 16) & 255];
    const [min, max] = [Math.min(a, b, c), Math.max(a, b, c)];
    raw[slot] = word;
    kept[slot] = (word & (255 << 24)) | (max << 16) | ((a + b + c - min - max) << 8) | min;
    known |= (state.statuses[slot] ?? 0) << (3 * slot);
  }
  const progress = state.recovery | (state.stage << 2) | (state.commit << 4);
  raw[3] = kept[3] = known | (progress << 9) | (state.history.id << 17);
}

/**
 * Returns a slot's four objects in one word, with ranks in place of their ballots, so that the epochs need no bound. Neighbours with equal content
 * share a rank, because no leader can tell them apart, unless a round is counting the votes for one of them.
 */
function rankBallots(state: CommitState, slot: number): number {
  const isCounting = state.statuses[slot] === status.sent || state.statuses[slot] === status.written;
  let [word, rank, previous] = [0, 0, 0];
  for (;;) {
    let object = 256;
    for (let row = 0; row <= leader; row += 1)
      if (objectOf(state, row, slot) > previous) object = Math.min(object, objectOf(state, row, slot));
    if (object === 256) return word;
    const isSame = rank > 0 && operationOf(object) === operationOf(previous);
    if (object !== lost && (!isSame || (isCounting && object === objectOf(state, leader, slot)))) rank += 1;
    for (let row = 0; row <= leader; row += 1)
      if (objectOf(state, row, slot) === object) word |= ((rank << 4) | operationOf(object)) << (8 * row);
    previous = object;
  }
}

/** @param histories any history of the search, through which the others are found by their ids. */
export function unpack(words: Int32Array, histories: SerialOrders): CommitState {
  const bits = (word: number, from: number, count: number): number =>
    ((words[word] ?? 0) >>> from) & ((1 << count) - 1);
  const objects: number[] = [];
  for (let row = 0; row <= leader; row += 1) for (const slot of slots) objects.push(bits(slot, 8 * row, 8));
  return {
    objects,
    statuses: slots.map((slot) => bits(3, 3 * slot, 3)),
    recovery: bits(3, 9, 2),
    stage: bits(3, 11, 2),
    commit: bits(3, 13, 3),
    history: histories.withId(bits(3, 17, 15)),
  };
}

export function describeState(state: CommitState): string[] {
  const describeObject = (row: number, slot: number): string => {
    const object = objectOf(state, row, slot);
    if (object === 0 || object === lost) return object === 0 ? "nothing" : "lost";
    const number = operationOf(object);
    const write = state.history.operations[number - 1]?.writes[slot];
    const content = number === 0 ? "empty" : `${write ?? "commit"} #${number}`;
    const known = row === leader ? `, ${Object.keys(status)[state.statuses[slot] ?? 0]}` : "";
    return `${content} (ballot ${object >> 4}${known})`;
  };
  const describeRow = (row: number): string =>
    slots.map((slot) => `${slotNames[slot]}: ${describeObject(row, slot)}`).join("; ");
  return [
    ...members.map((row) => `n${row + 1}: ${describeRow(row)}`),
    `the leader${state.recovery === recovery.done ? "" : ", recovering"}: ${describeRow(leader)}`,
  ];
}
