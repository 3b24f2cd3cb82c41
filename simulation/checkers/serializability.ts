/**
 * Checks a history of operations on several keys for strict serializability (X1 to X5). It searches for one order of whole operations that respects
 * real time, and in which each operation finds the values that it has read. It uses neither versions nor any state of the nodes.
 *
 * The search is that of Wing and Gong, with Lowe's cache of visited configurations. Each value is written to a key at most once, so an order is
 * abandoned as soon as it overwrites a value that a remaining operation has read.
 */

/** Maps keys to values. Null means that the key is absent. */
export type KeyValues = ReadonlyMap<string, string | null>;

/** An operation that has taken effect, or may have. A refused write is recorded without its writes, or not at all. */
export interface SerialOperation {
  /** Names the client and the call, for the report. */
  readonly name: string;
  readonly invokedAt: number;
  /** Infinity if the outcome is unknown: the operation may take effect at any time after its invocation, or never. */
  readonly returnedAt: number;
  readonly reads: KeyValues;
  readonly writes: KeyValues;
  /** The checks that have failed. None of these keys had its value. */
  readonly failedChecks?: KeyValues;
  /** For a `settle`: the operation with an unknown outcome that takes effect before this one, or never (X4). */
  readonly decides?: SerialOperation;
}

export type SerialVerdict =
  | { readonly kind: "serializable" }
  /** The search has reached its limit. */
  | { readonly kind: "undecided" }
  | { readonly kind: "violated"; readonly what: string; readonly atMs: number };

/** One value of one key. */
interface Cell {
  readonly key: number;
  readonly value: string | null;
  readonly hash: number;
  /** The number of remaining operations that must take effect, and have read this value. */
  readers: number;
}

interface Step {
  readonly operation: SerialOperation;
  readonly reads: readonly Cell[];
  readonly writes: readonly Cell[];
  readonly failedChecks: readonly Cell[];
  readonly isRequired: boolean;
  readonly hash: number;
  decides: Step | undefined;
  /** The operation is in the order, or can no longer take effect. */
  isClosed: boolean;
}

/** The search of a correct history visits little more than one configuration for each write. */
const maxConfigurationsPerOperation = 200;

export function checkSerializable(history: readonly SerialOperation[]): SerialVerdict {
  return new OrderSearch(history).run();
}

class OrderSearch {
  readonly #keys: string[] = [];
  readonly #cells = new Map<string, Cell>();
  /** Both lists are in the order of invocation. */
  readonly #required: Step[];
  readonly #optional: Step[];
  readonly #state: Cell[];
  /** Each function undoes one change of the configuration. */
  readonly #undo: (() => void)[] = [];
  readonly #visited = new Set<number>();
  /** The sum of the hashes of the closed steps and of the current values, modulo 2^52. */
  #hash = 0;
  #lastHash = 1;
  /** The index of the first required step that is not in the order. */
  #first = 0;
  /** The operation that the most successful order could not include, and the values at that point. */
  #blocked: { readonly step: Step; readonly state: readonly Cell[] } | null = null;

  constructor(history: readonly SerialOperation[]) {
    const cellsOf = (values: KeyValues = new Map()): Cell[] =>
      [...values].map(([key, value]) => this.#cell(key, value));
    const steps = new Map<SerialOperation, Step>();
    for (const operation of history.toSorted((a, b) => a.invokedAt - b.invokedAt))
      steps.set(operation, {
        operation,
        reads: cellsOf(operation.reads),
        writes: cellsOf(operation.writes),
        failedChecks: cellsOf(operation.failedChecks),
        isRequired: operation.returnedAt < Infinity,
        hash: this.#nextHash(),
        decides: undefined,
        isClosed: false,
      });
    for (const [{ decides }, step] of steps) step.decides = decides && steps.get(decides);
    this.#required = [...steps.values()].filter(({ isRequired }) => isRequired);
    this.#optional = [...steps.values()].filter(({ isRequired }) => !isRequired);
    for (const { reads } of this.#required) for (const cell of reads) cell.readers += 1;
    this.#state = this.#keys.map((key) => this.#cell(key, null));
  }

  run(): SerialVerdict {
    const maxConfigurations = maxConfigurationsPerOperation * (this.#required.length + this.#optional.length + 100);
    // An explicit stack, because a long history would overflow the call stack.
    const stack = [{ choices: this.#advance(), undoTo: this.#undo.length }];
    while (this.#first < this.#required.length) {
      const top = stack.at(-1);
      if (top === undefined) return this.#violation();
      if (this.#visited.size > maxConfigurations) return { kind: "undecided" };
      while (this.#undo.length > top.undoTo) this.#undo.pop()?.();
      const step = top.choices.shift();
      if (step === undefined) stack.pop();
      else {
        this.#take(step);
        if (this.#visited.has(this.#hash)) continue;
        this.#visited.add(this.#hash);
        stack.push({ choices: this.#advance(), undoTo: this.#undo.length });
      }
    }
    return { kind: "serializable" };
  }

  /** Takes every plain read that fits, because that rules out no order. @returns the other operations that can come next. */
  #advance(): Step[] {
    for (;;) {
      const choices: Step[] = [];
      const before = this.#undo.length;
      // No operation that was invoked after this one has returned can come next.
      let due: Step | undefined;
      for (let index = this.#first; index < this.#required.length; index += 1) {
        const step = this.#required[index] as Step;
        const dueAt = due?.operation.returnedAt ?? Infinity;
        if (step.operation.invokedAt > dueAt) break;
        if (step.isClosed) continue;
        const fits = this.#fits(step);
        if (fits && step.writes.length === 0 && step.decides === undefined) this.#take(step);
        else {
          if (fits) choices.push(step);
          if (step.operation.returnedAt < dueAt) due = step;
        }
      }
      if (due === undefined) return [];
      if (this.#undo.length > before) continue;
      const { returnedAt } = due.operation;
      if (returnedAt > (this.#blocked?.step.operation.returnedAt ?? -Infinity))
        this.#blocked = { step: due, state: [...this.#state] };
      choices.sort((a, b) => a.operation.returnedAt - b.operation.returnedAt);
      for (const step of this.#optional) {
        if (step.operation.invokedAt > returnedAt) break;
        if (!step.isClosed && this.#fits(step)) choices.push(step);
      }
      return choices;
    }
  }

  #fits({ reads, writes, failedChecks, isRequired }: Step): boolean {
    const isCurrent = (cell: Cell): boolean => this.#state[cell.key] === cell;
    const mayOverwrite = ({ key }: Cell): boolean => {
      const old = this.#state[key] as Cell;
      return old.value === null || old.readers === (isRequired && reads.includes(old) ? 1 : 0);
    };
    return reads.every(isCurrent) && !failedChecks.some(isCurrent) && writes.every(mayOverwrite);
  }

  /** Appends the operation to the order. */
  #take(step: Step): void {
    const hash = this.#hash;
    const first = this.#first;
    const closed = step.decides?.isClosed === false && !step.decides.isRequired ? [step, step.decides] : [step];
    const read = step.isRequired ? step.reads : [];
    const overwritten = step.writes.map(({ key }) => this.#state[key] as Cell);
    for (const one of closed) one.isClosed = true;
    for (const cell of read) cell.readers -= 1;
    for (const cell of step.writes) this.#state[cell.key] = cell;
    for (const added of [...closed, ...step.writes]) this.#hash = (this.#hash + added.hash) % hashModulus;
    for (const removed of overwritten) this.#hash = (this.#hash + (hashModulus - removed.hash)) % hashModulus;
    while (this.#required[this.#first]?.isClosed === true) this.#first += 1;
    this.#undo.push(() => {
      this.#hash = hash;
      this.#first = first;
      for (const one of closed) one.isClosed = false;
      for (const cell of read) cell.readers += 1;
      for (const cell of overwritten) this.#state[cell.key] = cell;
    });
  }

  #violation(): SerialVerdict {
    const { step, state } = this.#blocked as { readonly step: Step; readonly state: readonly Cell[] };
    const values = new Map(state.map(({ key, value }) => [this.#keys[key] ?? "", value]));
    const lines = [
      `no serial order gets past ${describe(step.operation)}`,
      `the longest one ends at ${format(values)}`,
    ];
    // The cause is often a later read of a value that the blocked operation would overwrite.
    const overwritten = step.writes.map(({ key }) => state[key]).filter((cell) => cell?.value !== null);
    const readers = this.#required.filter(
      (one) => one !== step && one.reads.some((cell) => overwritten.includes(cell)),
    );
    const last = readers.at(-1);
    if (last !== undefined) lines.push(`the last read of a value that it overwrites is ${describe(last.operation)}`);
    const atMs = Math.max(step.operation.returnedAt, last?.operation.returnedAt ?? 0);
    return { kind: "violated", what: lines.join("\n  "), atMs };
  }

  #cell(key: string, value: string | null): Cell {
    const name = JSON.stringify([key, value]);
    let cell = this.#cells.get(name);
    if (cell !== undefined) return cell;
    if (!this.#keys.includes(key)) this.#keys.push(key);
    cell = { key: this.#keys.indexOf(key), value, hash: this.#nextHash(), readers: 0 };
    this.#cells.set(name, cell);
    return cell;
  }

  /** Returns 52 bits from a xorshift generator. A collision of two sums could only hide an order, and so cause a false alarm. */
  #nextHash(): number {
    const next = (): number => {
      for (const shift of [13, -17, 5])
        this.#lastHash ^= shift > 0 ? this.#lastHash << shift : this.#lastHash >>> -shift;
      return this.#lastHash >>> 6;
    };
    return next() * 2 ** 26 + next();
  }
}

const hashModulus = 2 ** 52;

function format(values: KeyValues): string {
  return `{${[...values].map(([key, value]) => `${key}=${value ?? "absent"}`).join(", ")}}`;
}

function describe({ name, invokedAt, returnedAt, reads, writes, failedChecks }: SerialOperation): string {
  const parts = Object.entries({ reads, writes, "fails on": failedChecks }).flatMap(([verb, values]) =>
    values === undefined || values.size === 0 ? [] : `${verb} ${format(values)}`,
  );
  return `[${invokedAt.toFixed(3)} .. ${returnedAt.toFixed(3)}] ${name} ${parts.join(", ")}`;
}
