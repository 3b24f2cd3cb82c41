/** The open watches of a client. Watches of the same keys share an id, so the leader sends each change once. */
import type { Clock } from "#machines/protocol/ports";
import type { Change, WatchAnswer } from "#machines/protocol/watch";
import { closed } from "./call-errors.ts";

export type Renewal = WatchAnswer & { readonly epoch: number };

interface Watcher {
  readonly id: string;
  /** Equal for watches that can share an id. */
  readonly selection?: string;
  heard(change: Change): void;
  fail(error: Error): void;
}

export class Watches {
  readonly #byId = new Map<string, Set<Watcher>>();
  readonly #idBySelection = new Map<string, string>();
  readonly #unsent = new Map<string, Promise<Renewal>>();

  /** Renewals of the same name in one turn become one request. */
  share(name: string, clock: Clock, send: () => Promise<Renewal>): Promise<Renewal> {
    const renewal =
      this.#unsent.get(name) ??
      new Promise<void>((resolve) => clock.defer(resolve)).then(() => {
        this.#unsent.delete(name);
        return send();
      });
    this.#unsent.set(name, renewal);
    return renewal;
  }

  idOf(selection: string): string | undefined {
    return this.#idBySelection.get(selection);
  }

  has(id: string): boolean {
    return this.#byId.has(id);
  }

  add(watch: Watcher): void {
    this.#byId.set(watch.id, (this.#byId.get(watch.id) ?? new Set<Watcher>()).add(watch));
    if (watch.selection !== undefined) this.#idBySelection.set(watch.selection, watch.id);
  }

  delete(watch: Watcher): void {
    const sharing = this.#byId.get(watch.id);
    if (sharing?.delete(watch) !== true || sharing.size > 0) return;
    this.#byId.delete(watch.id);
    if (watch.selection !== undefined) this.#idBySelection.delete(watch.selection);
  }

  heard(change: Change): void {
    for (const watch of this.#byId.get(change.id) ?? []) watch.heard(change);
  }

  close(): void {
    for (const sharing of this.#byId.values()) for (const watch of sharing) watch.fail(closed());
  }
}
