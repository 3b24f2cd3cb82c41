/** Holds the latest unsent record of each task. Tasks have their own queue, so that they displace no step of a machine. */
import type { TraceRecord } from "#protocol/trace";

export class TaskQueue {
  readonly #unsent = new Map<string, TraceRecord>();
  /** The tasks that the inspector lists. The removal of any other task needs no record. */
  readonly #listed = new Set<string>();

  add(record: TraceRecord): void {
    if (record.kind === "stopped" && !this.#listed.has(record.actor)) this.#unsent.delete(record.actor);
    else this.#unsent.set(record.actor, record);
  }

  /** Empties the queue. */
  take(): TraceRecord[] {
    const records = [...this.#unsent.values()];
    this.#unsent.clear();
    for (const { kind, actor } of records) {
      if (kind === "stopped") this.#listed.delete(actor);
      else this.#listed.add(actor);
    }
    return records;
  }
}
