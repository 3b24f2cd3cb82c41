/** The interface between the bus and its NATS connection, which Quorate either opens (own-link.ts) or shares with the application (shared-link.ts). */
import type { NatsConnection } from "@nats-io/transport-node";
import { race } from "#common/waits";
import type { BusStatus, Clock } from "#machines/protocol/ports";
import type { Subscriptions } from "./subscriptions.ts";

export interface LinkListener {
  status(status: BusStatus, server: string): void;
  /** Called when the link has left a server in lame duck mode, without losing a frame. */
  moved(from: string, to: string): void;
  /** Called with each error that the server reports, and with each refusal of a reconnect. */
  error(error: Error): void;
}

export interface Link {
  /** The connection to publish on. It may be closed, and may be another one after each event. */
  readonly connection: NatsConnection;
  readonly subscriptions: Subscriptions;
  /** Whether others use the connection too, so that an error of the server may be meant for them. */
  readonly isShared: boolean;
  start(listener: LinkListener): void;
  /** Delivers the frames in transit, and releases what the link has opened. */
  close(): Promise<void>;
}

/** How long a drain waits for the server. A server that hangs must not block a stopping node. */
export const drainMs = 2000;

/** Resolves with true when `work` succeeds, and with false when it fails or `timeoutMs` have passed. */
export function succeedsWithin(clock: Clock, timeoutMs: number, work: Promise<unknown>): Promise<boolean> {
  const succeeded = work.then(
    () => true,
    () => false,
  );
  return race(succeeded, { clock, timeoutMs }, () => false);
}
