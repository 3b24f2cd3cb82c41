/**
 * Checks whether the history of one key is linearizable for a register with compare-and-swap. It uses the search of
 * Wing and Gong, with Lowe's cache of visited configurations: pick an operation that was invoked before the first
 * pending return, apply it, continue, and backtrack at a dead end.
 *
 * Values are unique, so the key's state is identified by the write that produced it. Writes with an unknown outcome
 * would make the search explode. Two observations keep it small:
 * - If any operation observed such a write's value or version, the write took effect before that operation returned. It
 *   becomes an ordinary operation that ends at that time.
 * - An unobserved write matters only where it makes another result possible, such as a failed precondition or an absent
 *   key. So it is tried only directly before such an operation. Unobserved values are indistinguishable, so they all
 *   share one state.
 */
import { describe, type RecordedOperation } from "./history.ts";

export interface LinearizabilityFault {
  readonly key: string;
  readonly what: string;
  /** Operations that contradict each other, in order of invocation. */
  readonly operations: readonly RecordedOperation[];
}

/**
 * A state of the key is the index of the write that produced it, or one of two constants. This one means that the key
 * is absent.
 */
const absent = -1;
/** The state in which the key is present, with a value and version that no operation observed. */
const unseen = -2;

/** An operation that must be linearized, with its precondition on the key's state. */
interface RequiredStep {
  readonly operation: RecordedOperation;
  /** The resulting state, or null if the operation does not change the state. */
  readonly nextState: number | null;
  readonly precondition: "nothing" | "absent" | "present" | "state" | "notState";
  /** The state that the preconditions `state` and `notState` refer to. */
  readonly state: number;
  readonly endsAt: number;
  readonly mark: number;
}

/** A group of unobserved writes with an unknown outcome. They differ only in their invocation time. */
interface UnobservedWrites {
  /** The state that these writes require: any, absent, or the one in `state`. */
  readonly needs: "any" | "absent" | "state";
  readonly state: number;
  readonly nextState: number;
  /** The invocation time of each write, in ascending order. */
  readonly from: number[];
}

/**
 * Whether the search must count the used writes of a group. A specific state occurs only once, so writes that require
 * one are used up with it.
 */
const isCounted = (unobserved: UnobservedWrites): boolean => unobserved.needs !== "state";

interface Prepared {
  readonly steps: readonly RequiredStep[];
  readonly groups: readonly UnobservedWrites[];
}

/** Checks the history of one key. @returns the violation with a small part of the history that shows it, or null. */
export function checkKey(
  operations: readonly RecordedOperation[],
  undecided?: (key: string) => void,
): LinearizabilityFault | null {
  const informative = operations.filter(isInformative);
  const key = informative[0]?.key ?? "";
  const naming = checkValuesAndVersions(operations, informative);
  if (naming !== null) return { key, ...naming };
  const verdict = search(informative);
  if (verdict === "undecided") undecided?.(key);
  if (verdict !== "impossible") return null;
  return { key, what: "no order of these operations explains their answers", operations: minimize(informative) };
}

/**
 * Checks the history of each key, and returns all violations.
 * @param undecided called with each key whose search was abandoned, because too many concurrent writes have an unknown
 * outcome.
 */
export function checkHistory(
  operations: readonly RecordedOperation[],
  undecided?: (key: string) => void,
): LinearizabilityFault[] {
  const byKey = new Map<string, RecordedOperation[]>();
  for (const operation of operations) {
    const list = byKey.get(operation.key);
    if (list === undefined) byKey.set(operation.key, [operation]);
    else list.push(operation);
  }
  return [...byKey.values()].map((list) => checkKey(list, undecided)).filter((fault) => fault !== null);
}

function isInformative({ kind, outcome }: RecordedOperation): boolean {
  return outcome !== "never" && !(kind === "get" && (outcome === "unknown" || outcome === "failed"));
}

// ------------------------------------------------------------------------------------------------ values and versions

/** Checks that values and versions map one to one, and that every value that was read was also written. */
function checkValuesAndVersions(
  all: readonly RecordedOperation[],
  informative: readonly RecordedOperation[],
): { readonly what: string; readonly operations: readonly RecordedOperation[] } | null {
  const writers = new Map<string, RecordedOperation>();
  for (const operation of all) if (operation.value !== "") writers.set(operation.value, operation);
  const versionOf = new Map<string, RecordedOperation>();
  const valueOf = new Map<string, RecordedOperation>();
  for (const operation of informative) {
    const { outcome, kind, found, value, version } = operation;
    if (outcome !== "ok" || version === "") continue;
    const named = kind === "get" ? found : value;
    const writer = writers.get(named);
    if (kind === "get" && (writer === undefined || writer.outcome === "never" || writer.outcome === "failed")) {
      const what =
        writer === undefined
          ? "a value was read that nobody wrote"
          : "a write that was refused took effect all the same";
      return { what, operations: writer === undefined ? [operation] : [writer, operation] };
    }
    if (named === "") continue;
    const sameValue = versionOf.get(named);
    if (sameValue !== undefined && sameValue.version !== version)
      return { what: "one write has two versions", operations: [sameValue, operation] };
    versionOf.set(named, operation);
    const sameVersion = valueOf.get(version);
    const other =
      sameVersion === undefined ? named : sameVersion.kind === "get" ? sameVersion.found : sameVersion.value;
    if (sameVersion !== undefined && other !== named)
      return { what: "two writes have one version", operations: [sameVersion, operation] };
    valueOf.set(version, operation);
  }
  return null;
}

// ----------------------------------------------------------------------------------------------------------- preparing

function prepare(operations: readonly RecordedOperation[]): Prepared {
  const states = new Map<string, number>();
  for (const [index, { value }] of operations.entries()) if (value !== "") states.set(value, index);
  const byVersion = new Map<string, number>();
  for (const { kind, outcome, found, value, version } of operations) {
    if (outcome !== "ok" || version === "") continue;
    const state = states.get(kind === "get" ? found : value);
    if (state !== undefined) byVersion.set(version, state);
  }
  // A version that no response contained matches no state.
  const stateOf = (version: string): number => byVersion.get(version) ?? Number.NEGATIVE_INFINITY;
  const seenBy = new Map<number, number>();
  for (const { outcome, found, expected, returnedAt } of operations) {
    if (outcome !== "ok") continue;
    const state = found !== "" ? states.get(found) : expected === "" ? undefined : stateOf(expected);
    if (state !== undefined) seenBy.set(state, Math.min(seenBy.get(state) ?? Number.POSITIVE_INFINITY, returnedAt));
  }
  const steps: RequiredStep[] = [];
  const groups: UnobservedWrites[] = [];
  for (const [index, operation] of operations.entries()) {
    const seenAt = seenBy.get(index);
    if (operation.outcome === "unknown" && seenAt === undefined) addUnobserved(groups, operation, stateOf);
    else steps.push(toStep(operation, index, steps.length, stateOf, states, seenAt));
  }
  for (const unobserved of groups) unobserved.from.sort((a, b) => a - b);
  // Try the uncounted groups first, because using them does not restrict later steps.
  groups.sort((a, b) => Number(isCounted(a)) - Number(isCounted(b)));
  return { steps, groups };
}

function toStep(
  operation: RecordedOperation,
  index: number,
  position: number,
  stateOf: (version: string) => number,
  states: ReadonlyMap<string, number>,
  seenAt: number | undefined,
): RequiredStep {
  const { kind, outcome, expected, found, returnedAt } = operation;
  const endsAt = outcome === "unknown" ? (seenAt ?? returnedAt) : returnedAt;
  const step = (
    precondition: RequiredStep["precondition"],
    nextState: number | null,
    state: number = absent,
  ): RequiredStep => ({
    operation,
    precondition,
    nextState,
    state,
    endsAt,
    mark: position,
  });
  const failed = outcome === "failed";
  switch (kind) {
    case "get":
      return outcome === "absent"
        ? step("absent", null)
        : step("state", null, states.get(found) ?? Number.NEGATIVE_INFINITY);
    case "modify":
      if (outcome !== "ok") return step("nothing", failed ? null : index);
      return found === "" ? step("absent", index) : step("state", index, states.get(found) ?? Number.NEGATIVE_INFINITY);
    case "put":
      return failed ? step("nothing", null) : step("nothing", index);
    case "create":
      return failed ? step("present", null) : step("absent", index);
    case "update":
      return failed ? step("notState", null, stateOf(expected)) : step("state", index, stateOf(expected));
    case "delete":
      return failed ? step("nothing", null) : step("nothing", absent);
    case "safeDelete":
      return failed ? step("notState", null, stateOf(expected)) : step("state", absent, stateOf(expected));
  }
}

function addUnobserved(
  groups: UnobservedWrites[],
  operation: RecordedOperation,
  stateOf: (version: string) => number,
): void {
  const { kind, expected, invokedAt } = operation;
  const needs = kind === "create" ? "absent" : kind === "update" || kind === "safeDelete" ? "state" : "any";
  const state = needs === "state" ? stateOf(expected) : absent;
  const nextState = kind === "delete" || kind === "safeDelete" ? absent : unseen;
  const alike = groups.find(
    (unobserved) => unobserved.needs === needs && unobserved.state === state && unobserved.nextState === nextState,
  );
  if (alike === undefined) groups.push({ needs, state, nextState, from: [invokedAt] });
  else alike.from.push(invokedAt);
}

// ------------------------------------------------------------------------------------------------------------ searching

/**
 * An invocation or a return, in a doubly linked list ordered by time. Linearizing an operation unlinks both of its
 * events.
 */
interface HistoryEvent {
  readonly step: RequiredStep;
  readonly isReturn: boolean;
  readonly at: number;
  partner: HistoryEvent | null;
  before: HistoryEvent | null;
  after: HistoryEvent | null;
}

interface Choice {
  readonly entry: HistoryEvent;
  readonly state: number;
  /** The group of unobserved writes that was applied directly before this step, or -1. */
  readonly unobserved: number;
  /** The option of `#take` that was chosen. Null for a read, which has no alternative. */
  readonly option: number | null;
}

type SearchVerdict = "possible" | "impossible" | "undecided";

/** The search is abandoned after this many configurations, which take a few hundred megabytes. */
const maxConfigurations = 400_000;

function search(operations: readonly RecordedOperation[]): SearchVerdict {
  const { steps, groups } = prepare(operations);
  return new LinearizationSearch(steps, groups).run();
}

/** Used to minimize a counterexample. An undecided history counts as possible. */
function isPossible(operations: readonly RecordedOperation[]): boolean {
  return search(operations) !== "impossible";
}

class LinearizationSearch {
  readonly #groups: readonly UnobservedWrites[];
  readonly #used: number[];
  readonly #firstCounted: number;
  readonly #head: HistoryEvent;
  /**
   * The visited configurations, each with the numbers of unobserved writes that had been used. A visit with fewer
   * dominates.
   */
  readonly #seen = new Map<number, number[][]>();
  readonly #stack: Choice[] = [];
  #left: number;
  #state = absent;
  /** Two halves of an XOR hash over the linearized steps. Adding or removing a step updates it in constant time. */
  #high = 0;
  #low = 0;

  constructor(steps: readonly RequiredStep[], groups: readonly UnobservedWrites[]) {
    this.#groups = groups;
    this.#used = groups.map(() => 0);
    this.#firstCounted = groups.filter((unobserved) => !isCounted(unobserved)).length;
    this.#left = steps.length;
    this.#head = link(steps);
  }

  run(): SearchVerdict {
    this.#takeReads();
    let entry = this.#head.after;
    let option = 0;
    for (;;) {
      if (this.#left === 0) return "possible";
      if (this.#seen.size > maxConfigurations) return "undecided";
      if (entry !== null && !entry.isReturn) {
        const taken = this.#take(entry, option);
        entry = taken ? this.#head.after : entry.after;
        option = 0;
        continue;
      }
      // The next event is the return of an operation that could not be linearized, so backtrack.
      const choice = this.#backtrack();
      if (choice === undefined) return "impossible";
      entry = choice.entry;
      option = (choice.option ?? 0) + 1;
    }
  }

  /**
   * Tries to linearize an operation. Option 0 uses the current state, and option n first applies a write of unobserved
   * group n - 1.
   */
  #take(entry: HistoryEvent, firstOption: number): boolean {
    const { step } = entry;
    for (let option = firstOption; option <= this.#groups.length; option += 1) {
      const unobserved = option - 1;
      let state = this.#state;
      if (unobserved >= 0) {
        // If the step is possible without an unobserved write, using one could only remove later options.
        if (accepts(step, state)) return false;
        const used = this.#groups[unobserved] as UnobservedWrites;
        if (!this.#isAvailable(used, unobserved)) continue;
        state = used.nextState;
      }
      if (!accepts(step, state)) continue;
      this.#place({ entry, state: this.#state, unobserved, option }, step.nextState ?? state);
      this.#takeReads();
      if (this.#isNew()) return true;
      this.#backtrack();
    }
    return false;
  }

  /** Linearizes all pending reads that match the current state. Doing this greedily never removes an option. */
  #takeReads(): void {
    for (let entry = this.#head.after; entry !== null && !entry.isReturn; entry = this.#takeRead(entry));
  }

  /** @returns the event at which the caller's scan continues. */
  #takeRead(entry: HistoryEvent): HistoryEvent | null {
    const { step, after } = entry;
    if (step.nextState !== null || !accepts(step, this.#state)) return after;
    this.#place({ entry, state: this.#state, unobserved: -1, option: null }, this.#state);
    // Restart from the head, because the removed return may have been the one that limited the scan.
    return this.#head.after;
  }

  #place(choice: Choice, state: number): void {
    const { entry, unobserved } = choice;
    this.#stack.push(choice);
    if (unobserved >= 0) this.#used[unobserved] = (this.#used[unobserved] ?? 0) + 1;
    this.#state = state;
    this.#mark(entry.step);
    this.#left -= 1;
    unlink(entry);
  }

  /** Backtracks to the last choice that has an alternative, undoing it and all later steps. @returns that choice. */
  #backtrack(): Choice | undefined {
    for (;;) {
      const choice = this.#stack.pop();
      if (choice === undefined) return undefined;
      const { entry, state, unobserved, option } = choice;
      if (unobserved >= 0) this.#used[unobserved] = (this.#used[unobserved] ?? 0) - 1;
      this.#state = state;
      this.#mark(entry.step);
      this.#left += 1;
      relink(entry);
      if (option !== null) return choice;
    }
  }

  #isAvailable(unobserved: UnobservedWrites, index: number): boolean {
    if (unobserved.needs === "absent" && this.#state !== absent) return false;
    if (unobserved.needs === "state" && this.#state !== unobserved.state) return false;
    if (unobserved.nextState === this.#state) return false;
    const from = unobserved.from[this.#used[index] ?? 0];
    return from !== undefined && from <= this.#firstReturn();
  }

  #firstReturn(): number {
    let entry = this.#head.after;
    while (entry !== null && !entry.isReturn) entry = entry.after;
    return entry?.at ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Records the current configuration. Returns false if it was visited before with no more unobserved writes used: that
   * visit failed, so this one would too.
   */
  #isNew(): boolean {
    // Combine the steps and the state into a 53-bit hash.
    const low = this.#low ^ scramble(this.#state, 0x2545f491);
    const name = (this.#high >>> 0) * 2_097_152 + (low >>> 11);
    const used = this.#used.slice(this.#firstCounted);
    const before = this.#seen.get(name);
    if (before === undefined) this.#seen.set(name, [used]);
    else if (before.some((counts) => counts.every((count, index) => count <= (used[index] ?? 0)))) return false;
    else before.push(used);
    return true;
  }

  #mark(step: RequiredStep): void {
    this.#high ^= scramble(step.mark, 0x1b873593);
    this.#low ^= scramble(step.mark, 0x2545f491);
  }
}

function accepts(step: RequiredStep, state: number): boolean {
  switch (step.precondition) {
    case "nothing":
      return true;
    case "absent":
      return state === absent;
    case "present":
      return state !== absent;
    case "state":
      return state === step.state;
    case "notState":
      return state !== step.state;
  }
}

function scramble(mark: number, salt: number): number {
  let hash = Math.imul(mark + 1, salt);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

/** Builds the event list. At equal times invocations sort first, so that those operations overlap. */
function link(steps: readonly RequiredStep[]): HistoryEvent {
  const entries: HistoryEvent[] = [];
  for (const step of steps) {
    const call: HistoryEvent = {
      step,
      isReturn: false,
      at: step.operation.invokedAt,
      partner: null,
      before: null,
      after: null,
    };
    const end: HistoryEvent = { step, isReturn: true, at: step.endsAt, partner: call, before: null, after: null };
    call.partner = end;
    entries.push(call, end);
  }
  entries.sort((a, b) => (a.at === b.at ? Number(a.isReturn) - Number(b.isReturn) : a.at < b.at ? -1 : 1));
  const head: HistoryEvent = {
    step: undefined as never,
    isReturn: false,
    at: 0,
    partner: null,
    before: null,
    after: null,
  };
  let last = head;
  for (const entry of entries) {
    last.after = entry;
    entry.before = last;
    last = entry;
  }
  return head;
}

function unlink(entry: HistoryEvent): void {
  for (const one of [entry, entry.partner as HistoryEvent]) {
    if (one.before !== null) one.before.after = one.after;
    if (one.after !== null) one.after.before = one.before;
  }
}

function relink(entry: HistoryEvent): void {
  for (const one of [entry.partner as HistoryEvent, entry]) {
    if (one.before !== null) one.before.after = one;
    if (one.after !== null) one.after.before = one;
  }
}

// ------------------------------------------------------------------------------------------------------------ explaining

/**
 * Minimizes an impossible history. Takes the shortest impossible prefix, then drops every result that is not needed: a
 * read is removed, and a write's outcome becomes unknown. Both only relax the constraints. Unobserved writes with an
 * unknown outcome are omitted from the result.
 */
function minimize(operations: readonly RecordedOperation[]): RecordedOperation[] {
  const ordered = [...operations].sort((a, b) => a.invokedAt - b.invokedAt);
  const ends = [...new Set(ordered.map((operation) => operation.returnedAt))].sort((a, b) => a - b);
  let low = 0;
  let high = ends.length - 1;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isPossible(until(ordered, ends[middle] as number))) low = middle + 1;
    else high = middle;
  }
  let part = until(ordered, ends[low] as number);
  part = weaken(part, isPureRead, () => null);
  part = weaken(
    part,
    (operation) => !isPureRead(operation) && operation.outcome !== "unknown",
    (operation) => ({ ...operation, outcome: "unknown" }),
  );
  const shown = new Set(
    part
      .filter((operation) => operation.outcome !== "unknown" || isSeen(operation, part))
      .map((operation) => operation.id),
  );
  return ordered.filter((operation) => shown.has(operation.id));
}

/**
 * Relaxes as many candidates as possible while the history stays impossible, trying ever smaller chunks (delta
 * debugging).
 */
function weaken(
  operations: readonly RecordedOperation[],
  isCandidate: (operation: RecordedOperation) => boolean,
  weaker: (operation: RecordedOperation) => RecordedOperation | null,
): RecordedOperation[] {
  let part = [...operations];
  for (let size = Math.max(1, part.length >> 1); ; size = size >> 1) {
    const candidates = part.filter(isCandidate);
    for (let from = 0; from < candidates.length; from += size) {
      const chosen = new Set(candidates.slice(from, from + size));
      const rest = part
        .map((operation) => (chosen.has(operation) ? weaker(operation) : operation))
        .filter((operation) => operation !== null);
      if (!isPossible(rest)) part = rest;
    }
    if (size === 1) return part;
  }
}

function isPureRead({ kind, outcome }: RecordedOperation): boolean {
  return kind === "get" || outcome === "failed";
}

function isSeen(operation: RecordedOperation, others: readonly RecordedOperation[]): boolean {
  return others.some(
    (other) =>
      (operation.value !== "" && other.found === operation.value) ||
      (other.expected !== "" && other.expected === operation.version),
  );
}

function until(operations: readonly RecordedOperation[], end: number): RecordedOperation[] {
  return operations
    .filter((operation) => operation.invokedAt <= end)
    .map((operation) =>
      operation.returnedAt <= end || operation.outcome === "unknown"
        ? operation
        : { ...operation, outcome: "unknown" as const, returnedAt: Number.POSITIVE_INFINITY },
    )
    .filter(isInformative);
}

/** Formats a violation, with one operation per line. */
export function explainFault(fault: LinearizabilityFault): string {
  return [`key ${fault.key}: ${fault.what}`, ...fault.operations.map((operation) => `  ${describe(operation)}`)].join(
    "\n",
  );
}
