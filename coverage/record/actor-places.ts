/**
 * Follows the states of the actors that have one id in a trace. In releases up to 0.5.0, an actor that is replaced
 * while it stops gets no `stopped` record, and its last steps can come between the first steps of its successor.
 */
import type { TraceRecord } from "#protocol/trace";

type Leaves = readonly string[];

export interface Lifecycle {
  isInitial(leaves: Leaves): boolean;
  isFinal(leaves: Leaves): boolean;
}

interface Predecessor {
  leaves: Leaves;
  /** The step that looks like the first one of a successor. */
  readonly replacedAt: TraceRecord;
}

export function isSame(a: Leaves, b: Leaves): boolean {
  return a.join(" ") === b.join(" ");
}

export class ActorPlaces {
  readonly #jumps: Map<TraceRecord, Leaves>;
  #current: Leaves | undefined;
  #predecessors: Predecessor[] = [];

  /** @param jumps receives each step that does not begin where its actor was, with the states in which it was. */
  constructor(jumps: Map<TraceRecord, Leaves>) {
    this.#jumps = jumps;
  }

  get isEmpty(): boolean {
    return this.#current === undefined && this.#predecessors.length === 0;
  }

  /** Takes a record that is not checked. */
  observe({ kind, after }: TraceRecord): void {
    this.#current = kind === "stopped" ? undefined : after;
  }

  /** A step from the initial state counts as a jump until the former actor has reached a final state. */
  step(record: TraceRecord, chart: Lifecycle): void {
    const { before, after } = record;
    const current = this.#current;
    const continues = current !== undefined && isSame(current, before);
    if (!continues && this.#continuePredecessor(record, chart)) return;
    this.#current = after;
    if (continues || current === undefined) return;
    if (chart.isInitial(before)) {
      if (chart.isFinal(current)) return;
      this.#predecessors.push({ leaves: current, replacedAt: record });
    }
    this.#jumps.set(record, current);
  }

  #continuePredecessor({ before, after }: TraceRecord, chart: Lifecycle): boolean {
    const predecessor = this.#predecessors.find(({ leaves }) => isSame(leaves, before));
    if (predecessor === undefined) return false;
    predecessor.leaves = after;
    if (chart.isFinal(after)) {
      this.#jumps.delete(predecessor.replacedAt);
      this.#predecessors = this.#predecessors.filter((other) => other !== predecessor);
    }
    return true;
  }
}
