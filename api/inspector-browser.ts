/**
 * The entry `quorate/inspector/browser`: shows a browser tab's XState 5 actors on the page of `quorate inspect --app`.
 * See docs/guides/INSPECTOR.md.
 */
import type { AnyActorRef } from "xstate";
import type { ActorLike } from "#common/xstate-versions";
import { QuorateError } from "#common/errors";
import type { SendFrame } from "#visualizer/application/application-frames";
import { type ActorOptions, checkActor, InspectedActors } from "./inspection/inspected-actors.ts";

export { QuorateError } from "#common/errors";

export interface InspectActorOptions extends ActorOptions {
  /** The `server` address that `quorate inspect --app` prints: `ws://…`, including its token. */
  readonly server: string;
}

export interface ActorInspection {
  /** Stops observing the actor. Stopping the last inspection also closes the connection. */
  stop(): void;
}

interface Connection {
  readonly actors: InspectedActors;
  readonly subscriptions: Set<() => void>;
  close(): void;
}

const maxUnsentBytes = 1_000_000;
const connections = new Map<string, Connection>();

/**
 * Sends the steps of an actor, and of every machine that it invokes or spawns, to `quorate inspect --app`. Call it before or after
 * `actor.start()`. If the inspector is unreachable or disconnects, a warning is logged and the application continues.
 *
 * @throws QuorateError INVALID_ARGUMENT if the actor does not run a state machine; CONFIG if `server` is not a WebSocket address.
 * @example
 * const actor = createActor(machine);
 * inspectActor(actor, { server: import.meta.env.VITE_INSPECTOR });
 * actor.start();
 */
export function inspectActor(actor: AnyActorRef | ActorLike, options: InspectActorOptions): ActorInspection {
  checkActor(actor);
  const { actors, subscriptions, close } = connections.get(options.server) ?? connect(options.server);
  const unsubscribe = actors.follow(actor, options);
  subscriptions.add(unsubscribe);
  return {
    stop: () => {
      unsubscribe();
      if (subscriptions.delete(unsubscribe) && subscriptions.size === 0) close();
    },
  };
}

function connect(server: string): Connection {
  const socket = open(server);
  const actors = new InspectedActors({
    isReady: () => socket.readyState === WebSocket.OPEN && socket.bufferedAmount < maxUnsentBytes,
    sendFrame: (frame) => socket.send(JSON.stringify(frame)),
  });
  const subscriptions = new Set<() => void>();
  const close = (): void => {
    connections.delete(server);
    for (const unsubscribe of subscriptions) unsubscribe();
    subscriptions.clear();
    actors.close();
    socket.close();
  };
  socket.addEventListener("open", () => actors.flush());
  socket.addEventListener("message", ({ data }) => {
    try {
      actors.send(JSON.parse(String(data)) as SendFrame);
    } catch {
      // A server that sends anything but JSON frames is not an inspector.
      socket.close();
    }
  });
  socket.addEventListener("close", ({ reason }) => {
    if (subscriptions.size === 0) return;
    const advice = 'start "quorate inspect --app", and use the address that it prints';
    console.warn(`The Quorate inspector is not connected: ${reason || advice}.`);
    close();
  });
  const connection = { actors, subscriptions, close };
  connections.set(server, connection);
  return connection;
}

function open(server: string): WebSocket {
  try {
    return new WebSocket(new URL(server));
  } catch {
    // The browser's error quotes the address with its token, so it is not kept as the cause.
    throw new QuorateError("CONFIG", 'server takes the address that "quorate inspect --app" prints');
  }
}
