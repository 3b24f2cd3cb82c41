/** Tells listeners whether the client is connected to NATS: the present state first, then each change. */
import type { Clock, Log } from "#machines/protocol/ports";
import { checkListener } from "./arguments.ts";
import { closed } from "./call-errors.ts";
import type { ConnectionEvent } from "./public-types.ts";

type ConnectionListener = (event: ConnectionEvent) => void;

export class ConnectionWatch {
  readonly #clock: Clock;
  readonly #log: Log | undefined;
  readonly #listeners = new Set<{ readonly tell: ConnectionListener; told: boolean | undefined }>();
  isConnected = true;
  losses = 0;
  #isClosed = false;

  constructor(clock: Clock, log: Log | undefined) {
    this.#clock = clock;
    this.#log = log;
  }

  /** @returns a function that ends it. @throws QuorateError INVALID_ARGUMENT, CLOSED */
  add(tell: ConnectionListener): () => void {
    checkListener("watchConnection", tell);
    if (this.#isClosed) throw closed();
    const listener = { tell, told: undefined };
    this.#listeners.add(listener);
    // Not within the caller's turn: it has no way to stop the watch yet.
    this.#clock.defer(() => this.#tell());
    return () => void this.#listeners.delete(listener);
  }

  changed(connected: boolean): void {
    if (connected === this.isConnected) return;
    this.isConnected = connected;
    if (!connected) this.losses += 1;
    this.#tell();
  }

  close(): void {
    this.#isClosed = true;
    this.#listeners.clear();
  }

  #tell(): void {
    const connected = this.isConnected;
    for (const listener of this.#listeners) {
      if (listener.told === connected) continue;
      listener.told = connected;
      try {
        listener.tell({ connected });
      } catch (error) {
        this.#log?.write("error", "a listener of the connection has thrown", { error: String(error) });
      }
    }
  }
}
