/**
 * Two keys and the commit record on three members (decision 0028). Clients commit, write single keys, read, list and settle, while leaders change,
 * entries expire, tombstones are reaped, objects are damaged and disks are lost. serial-orders.ts checks what the clients see.
 *
 * The model relies on data-model.ts for the rules of a single key: leases, promises and changes of members. That allows these simplifications:
 * - There is one leader at a time. A deposed leader reaches only members that have not promised a later epoch, so its steps can be reordered to
 *   precede the election. The number of elections is unbounded.
 * - The leader is no particular member. Any member may store any of its objects at any time, or never. That step stands for replication, for the
 *   leader's own fsync, for a new leader's fetch of one key, and for a follower's copy of one key.
 * - Each slot has its own quorums and its own trust. That includes more than can happen, and makes the members of each slot interchangeable.
 * - Clients read, list and settle whenever the leader would respond, because each response can only rule out serial orders.
 */
import { commitFaults, type CommitFault, type CommitOptions, type CommitPart } from "./commit-rules.ts";
import {
  type CommitState,
  copyOf,
  describeState,
  keys,
  leader,
  lost,
  members,
  objectOf,
  operationOf,
  pack,
  record,
  recovery,
  setObject,
  slotNames,
  slots,
  stage,
  stateWords,
  status,
  unpack,
  withNewestBallot,
} from "./commit-state.ts";
import type { SearchModel, Visitor } from "../search/search.ts";
import { absent, anyValue, type KeyPair, type Operation, SerialOrders } from "./serial-orders.ts";

/** A function, because the search needs the text of only a few moves. */
type Move = () => string;

const unchecked: KeyPair<number> = [anyValue, anyValue];
/** Each commit checks both keys, as a transaction that has read them does. */
const commitKinds: readonly Pick<Operation, "name" | "writes">[] = [
  { name: "put A, put B", writes: ["put", "put"] },
  { name: "delete A, put B", writes: ["delete", "put"] },
  { name: "check A, put B", writes: [null, "put"] },
];
const quorums = [
  [0, 1],
  [0, 2],
  [1, 2],
] as const;

export class CommitModel implements SearchModel<Move, CommitFault> {
  readonly words = stateWords;
  readonly headWords = stateWords;
  readonly counts = { transitions: 0 };
  move: Move = () => "";
  readonly #options: CommitOptions;
  readonly #without: ReadonlySet<CommitPart>;
  /** At the start, all members have A from operation 1, and B is absent. */
  readonly #start = SerialOrders.empty().invoke(singleWrite(0, "put")).acknowledge(1);
  readonly #raw = new Int32Array(stateWords);
  readonly #kept = new Int32Array(stateWords);
  #visitor: Visitor<CommitFault> = { reached: () => {}, breached: () => {} };

  constructor(options: CommitOptions) {
    this.#options = options;
    this.#without = new Set(options.without);
  }

  begin(): Int32Array {
    const state: CommitState = {
      objects: [...members, leader].flatMap(() => [withNewestBallot(1), 0, 0]),
      statuses: [status.settled, status.old, status.old],
      recovery: recovery.done,
      commit: 0,
      stage: stage.none,
      history: this.#start,
    };
    pack(state, this.#raw, this.#kept);
    return this.#kept;
  }

  expand(from: Int32Array, visitor: Visitor<CommitFault>): void {
    this.#visitor = visitor;
    const state = unpack(from, this.#start);
    this.#elect(state);
    for (const slot of slots)
      for (const member of members) {
        // Members with equal objects lead to the same states.
        if (member > 0 && objectOf(state, member, slot) === objectOf(state, member - 1, slot)) continue;
        this.#store(state, member, slot);
        if (this.#options.hasDiskFaults) this.#lose(state, member, slot);
      }
    for (const slot of slots) if (this.#maySettle(state, slot)) this.#settle(state, slot);
    for (const key of keys) {
      if (this.#isHeld(state)) break;
      this.#write(state, key);
      this.#reap(state, key);
    }
    if (state.recovery !== recovery.done) return this.#recover(state);
    this.#writeRecord(state);
    return this.#apply(state);
  }

  readonly #isAllowed = ({ name }: Pick<Operation, "name">): boolean => this.#options.only?.includes(name) ?? true;

  #has(part: CommitPart): boolean {
    return !this.#without.has(part);
  }

  // ------------------------------------------------------------------------------------------- the single-key protocol

  /** R16: a new leader takes the newest object of each slot from a trusted quorum. It may also get some from the third member. */
  #elect(state: CommitState): void {
    const choices = slots.map((slot) => newestOfQuorums(state, slot));
    for (const a of choices[0] ?? [])
      for (const b of choices[1] ?? [])
        for (const newest of choices[record] ?? []) {
          const elect = (next: CommitState, recovers: boolean): void => {
            next.objects.splice(3 * leader, 3, a, b, newest);
            next.statuses.fill(status.old);
            [next.commit, next.stage] = [0, stage.none];
            next.recovery = recovers ? recovery.record : recovery.done;
          };
          this.#step(
            state,
            () => "a new leader reads a quorum",
            (next) => elect(next, newest !== 0 && this.#has("recover")),
          );
        }
  }

  /** R18: the member takes the leader's object, and thereby discards a write that the leader has not found. A trusted one deletes nothing. */
  #store(state: CommitState, member: number, slot: number): void {
    const object = objectOf(state, leader, slot);
    const present = objectOf(state, member, slot);
    if (present === object || (object === 0 && present !== lost)) return;
    this.#step(
      state,
      () => `n${member + 1} stores ${slotNames[slot]}`,
      (next) => setObject(next, member, slot, object),
    );
  }

  /** A lost disk is three of these steps. */
  #lose(state: CommitState, member: number, slot: number): void {
    if (members.some((other) => objectOf(state, other, slot) === lost)) return;
    this.#step(
      state,
      () => `n${member + 1} loses ${slotNames[slot]}`,
      (next) => setObject(next, member, slot, lost),
    );
  }

  /** Whether a read, a commit or the recovery can reach the head of the slot's queue. */
  #maySettle(state: CommitState, slot: number): boolean {
    if (state.recovery === recovery.done)
      return slot === record ? state.stage !== stage.recorded : !this.#isHeld(state);
    if (state.recovery === recovery.record) return slot === record;
    return state.recovery === recovery.keys && slot !== record && writes(state, listedCommit(state), slot);
  }

  /** R17, R21: services/consensus/leader/leader.ts `#settle` and `#fetchAndSettle`. */
  #settle(state: CommitState, slot: number): void {
    const object = objectOf(state, leader, slot);
    if (object === 0) return;
    if (isOld(state, slot))
      this.#step(
        state,
        () => `the leader writes ${slotNames[slot]} again`,
        (next) => send(next, slot, operationOf(object)),
      );
    // The rounds of the record and of the recovery have no deadline, so nothing reads their slot while one is open.
    const isInRound = state.statuses[slot] === status.sent && (slot === record || state.recovery !== recovery.done);
    if (!this.#options.hasDiskFaults || isInRound) return;
    for (const newest of newestOfQuorums(state, slot))
      if (newest !== 0)
        this.#step(
          state,
          () => `the leader finds ${slotNames[slot]} damaged, and fetches it`,
          (next) => send(next, slot, operationOf(newest)),
        );
  }

  /** A blind put or delete, or an expiration, which is a delete of one particular version. */
  #write(state: CommitState, key: number): void {
    if (countOperations(state, false) > this.#options.writes) return;
    const isServing = state.recovery === recovery.done;
    const value = valueOf(state, key);
    const operations = isServing ? [singleWrite(key, "put"), singleWrite(key, "delete")] : [];
    if (value !== absent && (isServing || !this.#has("expiry"))) {
      const checks: KeyPair<number> = key === 0 ? [value, anyValue] : [anyValue, value];
      operations.push({ ...singleWrite(key, "delete"), name: `expire ${slotNames[key]}`, checks });
    }
    for (const operation of operations.filter(this.#isAllowed))
      this.#step(
        state,
        () => `#${state.history.operations.length + 1} begins: ${operation.name}`,
        (next) => {
          next.history = next.history.invoke(operation);
          send(next, key, next.history.operations.length);
          next.statuses[key] = status.written;
        },
      );
  }

  /** R10: services/consensus/leader/reaper.ts. The order to remove the tombstone may not reach every member. */
  #reap(state: CommitState, key: number): void {
    if (!isSettled(state, key) || valueOf(state, key) !== absent || countHolders(state, key) < 3) return;
    if (state.recovery !== recovery.done ? this.#has("reaping") : this.#isNamed(state, key)) return;
    for (let reached = 1; reached < 8; reached += 1)
      this.#step(
        state,
        () => `the leader reaps the tombstone of ${slotNames[key]}`,
        (next) => {
          for (const member of members) if (((reached >> member) & 1) === 1) setObject(next, member, key, 0);
          setObject(next, leader, key, 0);
          next.statuses[key] = status.old;
        },
      );
  }

  /** services/features/transactions/commit-record.ts `names`. Whether a later leader may find a record that writes this key. */
  #isNamed(state: CommitState, key: number): boolean {
    // The code knows only the records of its own epoch, and relies on the recovery to have emptied an older one.
    if (!this.#has("named") || isOld(state, record)) return false;
    if (writes(state, listedCommit(state), key)) return true;
    const isListed = (found: number): boolean => writes(state, operationOf(found), key);
    return !isSettled(state, record) && this.#has("replaced") && newestOfQuorums(state, record).some(isListed);
  }

  // ----------------------------------------------------------------------------------------------------------- commits

  #isHeld(state: CommitState): boolean {
    return state.stage !== stage.none && this.#has("hold");
  }

  /** Steps 1 to 3: services/features/transactions/commits.ts, and commit-record.ts `#holdRecord`. */
  #writeRecord(state: CommitState): void {
    if (!isSettled(state, record) || state.stage === stage.recorded) return;
    const hasRecord = objectOf(state, leader, record) !== 0;
    const listed = this.#has("release") && this.#has("record") ? state.commit : 0;
    this.#step(
      state,
      () => (hasRecord ? "a commit of other keys writes the record" : "the leader writes the first, empty record"),
      (next) => send(next, record, listed),
    );
    if ((!hasRecord && this.#has("mark")) || state.stage !== stage.none) return;
    if (countOperations(state, true) >= this.#options.commits) return;
    if (this.#has("settle") && !keys.every((key) => isSettled(state, key))) return;
    const commit = state.history.operations.length + 1;
    for (const kind of commitKinds.filter(this.#isAllowed))
      this.#step(
        state,
        () => `#${commit} passes its checks, and is recorded: ${kind.name}`,
        (next) => {
          next.history = next.history.invoke({ ...kind, isCommit: true, checks: [valueOf(next, 0), valueOf(next, 1)] });
          [next.commit, next.stage] = [commit, stage.recorded];
          send(next, record, this.#has("record") ? commit : 0);
        },
      );
  }

  /** Step 4: services/features/transactions/commit-record.ts `#apply`. */
  #apply(state: CommitState): void {
    const { commit } = state;
    if (state.stage === stage.none || state.stage === stage.applied) return;
    const isInDoubt = state.stage === stage.recorded && !isSettled(state, record);
    if (isInDoubt && !this.#has("doubt"))
      this.#step(
        state,
        () => `#${commit} times out, and releases its keys`,
        (next) => void ([next.commit, next.stage] = [0, stage.none]),
      );
    if (isInDoubt && this.#has("quorum")) return;
    const written = this.#has("turn") ? keys : state.stage === stage.recorded ? [0] : [1];
    this.#step(
      state,
      () => `the leader applies #${commit} to ${written.map((key) => slotNames[key]).join(" and ")}`,
      (next) => {
        for (const key of written) if (writes(next, commit, key)) send(next, key, commit);
        next.stage = written.at(-1) === 1 ? stage.applied : stage.halfApplied;
        // Without a record, a leader could respond only when the keys have a quorum.
        if (next.stage === stage.applied && this.#has("record")) next.history = next.history.acknowledge(commit);
      },
    );
  }

  /** Step 6: services/features/transactions/recovery.ts. `#advance` has the parts of it that write nothing. */
  #recover(state: CommitState): void {
    if (state.recovery !== recovery.keys) return;
    const commit = listedCommit(state);
    let isComplete = true;
    for (const key of keys) {
      if (!writes(state, commit, key)) continue;
      const version = operationOf(objectOf(state, leader, key));
      const isApplied = this.#has("older") ? version >= commit : version === commit;
      const isKnown = isSettled(state, key) || (!this.#has("keys") && isOld(state, key));
      // A damaged key is not settled: the hash tree shows whether the record's write replaces it, or was superseded.
      const mayBeDamaged = this.#options.hasDiskFaults && isOld(state, key);
      isComplete &&= isApplied && (isKnown || (mayBeDamaged && version > commit));
      if (!(isKnown || mayBeDamaged) || isApplied) continue;
      this.#step(
        state,
        () => `the recovery applies #${commit} to ${slotNames[key]}`,
        (next) => send(next, key, commit),
      );
    }
    if (!isComplete) return;
    this.#step(
      state,
      () => (this.#has("empty") ? "the recovery empties the record" : "the recovery ends"),
      (next) => {
        if (this.#has("empty")) send(next, record, 0);
        next.recovery = this.#has("empty") ? recovery.emptying : recovery.done;
      },
    );
  }

  /** Counts the votes, and takes the steps that follow from them at once: the responses, step 5, and the progress of the recovery. */
  #advance(state: CommitState): void {
    for (const slot of slots) {
      const [known, holders] = [state.statuses[slot], countHolders(state, slot)];
      if (known === status.old && holders === 3) state.statuses[slot] = status.copied;
      if ((known !== status.sent && known !== status.written) || holders < 2) continue;
      state.statuses[slot] = status.settled;
      if (known === status.written)
        state.history = state.history.acknowledge(operationOf(objectOf(state, leader, slot)));
    }
    if (state.stage === stage.applied && keys.every((key) => isSettled(state, key)))
      [state.commit, state.stage] = [0, stage.none];
    if (state.recovery === recovery.record && (isSettled(state, record) || !this.#has("outrank")))
      state.recovery = listedCommit(state) === 0 ? recovery.done : recovery.keys;
    if (state.recovery === recovery.emptying && isSettled(state, record)) state.recovery = recovery.done;
  }

  /** A list shows the settled keys, held or not. A `settle` waits in the key's queue, and decides each commit that writes the key (X4). */
  #read(state: CommitState): void {
    if (state.recovery !== recovery.done) return;
    const [a, b] = [isSettled(state, 0), isSettled(state, 1)];
    let decided = 0;
    if (!this.#isHeld(state))
      for (const [index, { isCommit, writes: written }] of state.history.operations.entries())
        if (isCommit && index + 1 !== state.commit && ((a && written[0] !== null) || (b && written[1] !== null)))
          decided |= 2 << index;
    state.history = state.history.read([a ? valueOf(state, 0) : anyValue, b ? valueOf(state, 1) : anyValue], decided);
  }

  /** services/storage/check/dump.ts. A dump is no response, so it rules out no serial order. */
  #isDumpWhole(state: CommitState): boolean {
    const commit = this.#has("dump") ? listedCommit(state) : 0;
    const exported = (key: number): number =>
      writes(state, commit, key) && operationOf(objectOf(state, leader, key)) < commit
        ? valueWrittenBy(state, commit, key)
        : valueOf(state, key);
    return state.history.read([exported(0), exported(1)]).isExplained;
  }

  // ------------------------------------------------------------------------------------------------------------ search

  #step(state: CommitState, move: Move, change: (next: CommitState) => void): void {
    const next = copyOf(state);
    change(next);
    this.#advance(next);
    this.#read(next);
    this.counts.transitions += 1;
    this.move = move;
    // A search without another part ignores dumps, so that its counterexample is one that clients see.
    const checksDump = this.#without.size === 0 || !this.#has("dump");
    const rule = next.history.isExplained ? (checksDump && !this.#isDumpWhole(next) ? "dump" : null) : "serial";
    if (rule !== null) this.#visitor.breached({ rule, what: commitFaults[rule] });
    pack(next, this.#raw, this.#kept);
    this.#visitor.reached(this.#raw, this.#kept);
  }

  describe(from: Int32Array): string[] {
    return describeState(unpack(from, this.#start));
  }

  describeMove(move: Move): string {
    return move();
  }
}

function singleWrite(key: number, write: "put" | "delete"): Operation {
  const name = `${write} ${slotNames[key]}`;
  return { name, isCommit: false, writes: key === 0 ? [write, null] : [null, write], checks: unchecked };
}

function countOperations({ history }: CommitState, isCommit: boolean): number {
  return history.operations.filter((operation) => operation.isCommit === isCommit).length;
}

function writes({ history }: CommitState, operation: number, key: number): boolean {
  return operation > 0 && history.operations[operation - 1]?.writes[key] !== null;
}

function valueWrittenBy({ history }: CommitState, operation: number, key: number): number {
  return operation > 0 && history.operations[operation - 1]?.writes[key] === "put" ? operation : absent;
}

function valueOf(state: CommitState, key: number): number {
  return valueWrittenBy(state, operationOf(objectOf(state, leader, key)), key);
}

function listedCommit(state: CommitState): number {
  return operationOf(objectOf(state, leader, record));
}

function isOld({ statuses }: CommitState, slot: number): boolean {
  return statuses[slot] === status.old || statuses[slot] === status.copied;
}

/** A leader that has no object responds that the key is absent, without a write. */
function isSettled(state: CommitState, slot: number): boolean {
  const known = state.statuses[slot];
  return known === status.settled || known === status.copied || objectOf(state, leader, slot) === 0;
}

function countHolders(state: CommitState, slot: number): number {
  const object = objectOf(state, leader, slot);
  let count = 0;
  for (const member of members) if (object !== 0 && objectOf(state, member, slot) === object) count += 1;
  return count;
}

/** Returns each object that is the newest of its slot in some quorum of trusted members. */
function newestOfQuorums(state: CommitState, slot: number): number[] {
  const found: number[] = [];
  for (const [a, b] of quorums) {
    if (objectOf(state, a, slot) === lost || objectOf(state, b, slot) === lost) continue;
    const newest = Math.max(objectOf(state, a, slot), objectOf(state, b, slot));
    if (!found.includes(newest)) found.push(newest);
  }
  return found;
}

/** Gives the leader's object a new ballot. No member has it yet. */
function send(state: CommitState, slot: number, operation: number): void {
  setObject(state, leader, slot, withNewestBallot(operation));
  state.statuses[slot] = status.sent;
}
