/**
 * The specification for the commit model: strict serializability of operations on two keys.
 *
 * An instance stands for a history of invocations and responses. It holds the outcome of every serial order that explains that history, so the
 * history is wrong if no outcome is left. It knows nothing of the protocol. Instances are interned, so a state of the model stores only an `id`.
 */

/** A key's value is the number of the operation that has put it, or `absent`. The operations are numbered from 1, in the order of invocation. */
export const absent = 0;
/** In a check or a read: the key is not examined. */
export const anyValue = -1;

export type KeyPair<T> = readonly [T, T];

export interface Operation {
  readonly name: string;
  readonly isCommit: boolean;
  readonly writes: KeyPair<"put" | "delete" | null>;
  /** The values that the keys must have when the operation takes effect. */
  readonly checks: KeyPair<number>;
}

/** The result of one serial order: four bits for each key's value, and above them one bit for each operation that cannot take effect any more. */
type Outcome = number;

const valueIn = (outcome: Outcome, key: number): number => (outcome >> (4 * key)) & 15;
const closedBit = (operation: number): number => 256 << operation;
const matches = (outcome: Outcome, values: KeyPair<number>): boolean =>
  values.every((value, key) => value === anyValue || value === valueIn(outcome, key));

interface Registry {
  readonly byId: SerialOrders[];
  readonly byContent: Map<string, SerialOrders>;
}

export class SerialOrders {
  readonly id: number;
  readonly operations: readonly Operation[];
  readonly #outcomes: readonly Outcome[];
  readonly #registry: Registry;
  /** Caches the successor for each event, because millions of states share a few hundred histories. */
  readonly #successors = new Map<number | string, SerialOrders>();

  private constructor(registry: Registry, operations: readonly Operation[], outcomes: readonly Outcome[]) {
    this.id = registry.byId.push(this) - 1;
    this.operations = operations;
    this.#outcomes = outcomes;
    this.#registry = registry;
  }

  /** Returns the history in which both keys are absent, and nothing was invoked. */
  static empty(): SerialOrders {
    return new SerialOrders({ byId: [], byContent: new Map() }, [], [0]);
  }

  withId(id: number): SerialOrders {
    return this.#registry.byId[id] as SerialOrders;
  }

  get isExplained(): boolean {
    return this.#outcomes.length > 0;
  }

  /** The operation may take effect at any later time, or never. */
  invoke(operation: Operation): SerialOrders {
    const event = `${operation.name} ${operation.checks.join()}`;
    return this.#successors.get(event) ?? this.#derive(event, this.#outcomes, [...this.operations, operation]);
  }

  /** The operation has taken effect. */
  acknowledge(operation: number): SerialOrders {
    const event = -operation;
    return (
      this.#successors.get(event) ??
      this.#derive(
        event,
        this.#outcomes.filter((outcome) => (outcome & closedBit(operation)) !== 0),
      )
    );
  }

  /** @param decided one bit for each operation that must not take effect after this read (X4). */
  read(values: KeyPair<number>, decided = 0): SerialOrders {
    const event = (decided << 8) | ((values[1] + 1) << 4) | (values[0] + 1);
    return (
      this.#successors.get(event) ??
      this.#derive(
        event,
        this.#outcomes.filter((outcome) => matches(outcome, values)).map((outcome) => outcome | (decided << 8)),
      )
    );
  }

  /** Extends the outcomes by every operation that can still take effect, and interns the result. */
  #derive(event: number | string, from: readonly Outcome[], operations = this.operations): SerialOrders {
    const reached = new Set(from);
    for (const outcome of reached)
      for (const [index, { writes, checks }] of operations.entries()) {
        const number = index + 1;
        if ((outcome & closedBit(number)) !== 0 || !matches(outcome, checks)) continue;
        const [a = 0, b = 0] = writes.map((write, key) =>
          write === null ? valueIn(outcome, key) : write === "put" ? number : absent,
        );
        reached.add((outcome & ~255) | closedBit(number) | (b << 4) | a);
      }
    const outcomes = [...reached].toSorted((a, b) => a - b);
    const content = JSON.stringify([operations, outcomes]);
    const successor = this.#registry.byContent.get(content) ?? new SerialOrders(this.#registry, operations, outcomes);
    this.#registry.byContent.set(content, successor);
    this.#successors.set(event, successor);
    return successor;
  }
}
