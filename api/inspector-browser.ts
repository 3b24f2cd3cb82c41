/**
 * The package's entry `quorate/inspector/browser`: shows the XState 5 actors of a browser tab on the page of `quorate inspect --app`.
 * docs/INSPECTOR.md has an example.
 */
import type { AnyActorRef } from "xstate";
import { QuorateError } from "#machines/protocol/errors";
import type { SendFrame } from "#visualizer/application-frames";
import { type ActorOptions, checkActor, InspectedActors } from "./inspection/inspected-actors.ts";

export { QuorateError } from "#machines/protocol/errors";

export interface InspectActorOptions extends ActorOptions {
  /** The address for applications that `quorate inspect --app` prints: `ws://…`, with its token. */
  readonly server: string;
}

export interface ActorInspection {
  /** Follows the actor no more; the last one closes the connection. */
  stop(): void;
}

interface Connection {
  readonly actors: InspectedActors;
  readonly unfollows: Set<() => void>;
  close(): void;
}

const maxUnsentBytes = 1_000_000;
const connections = new Map<string, Connection>();

/**
 * Follows an actor of a machine, with all machines that it invokes and spawns: call it before or after `start`. If the inspector does not answer or goes
 * away, the console gets a warning and the application goes on.
 * @throws QuorateError INVALID_ARGUMENT when the actor runs no machine, CONFIG when the browser refuses `server`.
 */
export function inspectActor(actor: AnyActorRef, options: InspectActorOptions): ActorInspection {
  checkActor(actor);
  const { actors, unfollows, close } = connections.get(options.server) ?? connect(options.server);
  const unfollow = actors.follow(actor, options);
  unfollows.add(unfollow);
  return {
    stop: () => {
      unfollow();
      if (unfollows.delete(unfollow) && unfollows.size === 0) close();
    },
  };
}

function connect(server: string): Connection {
  const socket = open(server);
  const actors = new InspectedActors({
    isReady: () => socket.readyState === WebSocket.OPEN && socket.bufferedAmount < maxUnsentBytes,
    sendFrame: (frame) => socket.send(JSON.stringify(frame)),
  });
  const unfollows = new Set<() => void>();
  const close = (): void => {
    connections.delete(server);
    for (const unfollow of unfollows) unfollow();
    unfollows.clear();
    actors.close();
    socket.close();
  };
  socket.addEventListener("open", () => actors.flush());
  socket.addEventListener("message", ({ data }) => {
    try {
      actors.send(JSON.parse(String(data)) as SendFrame);
    } catch {
      // This is no inspector.
      socket.close();
    }
  });
  socket.addEventListener("close", ({ reason }) => {
    if (unfollows.size === 0) return;
    const advice = 'start "quorate inspect --app", and use the address that it prints';
    console.warn(`The Quorate inspector is not connected: ${reason || advice}.`);
    close();
  });
  const connection = { actors, unfollows, close };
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
