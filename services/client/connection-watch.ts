/** `client.watchConnection`: notifies listeners of the current state of the NATS connection, and then of each change. */
import type { Clock } from "#protocol/ports";
import { checkListener } from "../rpc/arguments.ts";
import { closed } from "../rpc/call-errors.ts";
import type { FailureLog } from "../rpc/warnings.ts";
import type { ConnectionEvent } from "../types/public-types.ts";

type ConnectionListener = (event: ConnectionEvent) => void;

export class ConnectionWatch {
  readonly #clock: Clock;
  readonly #log: FailureLog | undefined;
  readonly #listeners = new Set<{ readonly notify: ConnectionListener; lastNotified: boolean | undefined }>();
  isConnected = true;
  losses = 0;
  #isClosed = false;

  constructor(clock: Clock, log: FailureLog | undefined) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Adds a listener, and returns a function that removes it. @throws QuorateError INVALID_ARGUMENT, CLOSED */
  add(notify: ConnectionListener): () => void {
    checkListener("watchConnection", notify);
    if (this.#isClosed) throw closed();
    const listener = { notify, lastNotified: undefined };
    this.#listeners.add(listener);
    // Defer the first notification, so that the listener can already use the returned function.
    this.#clock.defer(() => this.#notify());
    return () => void this.#listeners.delete(listener);
  }

  changed(connected: boolean): void {
    if (connected === this.isConnected) return;
    this.isConnected = connected;
    if (!connected) this.losses += 1;
    this.#notify();
  }

  close(): void {
    this.#isClosed = true;
    this.#listeners.clear();
  }

  #notify(): void {
    const connected = this.isConnected;
    for (const listener of this.#listeners) {
      if (listener.lastNotified === connected) continue;
      listener.lastNotified = connected;
      try {
        listener.notify({ connected });
      } catch (error) {
        this.#log?.write("error", "a listener of the connection has thrown", { error: String(error) }, listener.notify);
      }
    }
  }
}
