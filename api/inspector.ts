/**
 * The package's entry `quorate/inspector`: shows your own XState 5 actors in the page that Quorate's nodes are watched in.
 * docs/INSPECTOR.md has an example.
 */
import "./wiring/bundled-require.ts";
import type { AnyActorRef } from "xstate";
import { forApplications, type Inspector, startInspector } from "#visualizer/server";
import { type ActorOptions, checkActor, InspectedActors } from "./inspection/inspected-actors.ts";
import { makeLog } from "./wiring/log.ts";
import { systemClock, systemRandom } from "./wiring/system-ports.ts";

export { QuorateError } from "#machines/protocol/errors";

export interface InspectActorOptions extends ActorOptions {
  /** Interface to listen on; default 127.0.0.1. */
  readonly host?: string;
  /** Default 7070; 0 takes a free one. Of the first call: later ones add to the same page. */
  readonly port?: number;
}

export interface ActorInspection {
  /** What to open: it carries the page's key. */
  readonly url: string;
  /** For `createWebSocketReceiver` of @statelyai/inspect. */
  readonly statelyUrl: string;
  /** Follows the actor no more; the last one closes the page's server. */
  stop(): Promise<void>;
}

interface SharedInspector {
  readonly inspector: Promise<Inspector>;
  readonly actors: InspectedActors;
  readonly unfollows: Set<() => void>;
}

/** The page of this process; made by the first call. */
let site: SharedInspector | null = null;

/**
 * Follows an actor of a machine, with all machines that it invokes and spawns: call it before or after `start`. The page also shows the newest steps from
 * before it was opened. Nothing of it can throw into the program that is watched.
 * @throws QuorateError CONFIG when the port is taken, INVALID_ARGUMENT when the actor runs no machine.
 */
export async function inspectActor(actor: AnyActorRef, options: InspectActorOptions = {}): Promise<ActorInspection> {
  checkActor(actor);
  const { inspector, actors, unfollows } = (site ??= open(options));
  const unfollow = actors.follow(actor, options);
  unfollows.add(unfollow);
  const stop = async (): Promise<void> => {
    unfollow();
    if (!unfollows.delete(unfollow) || unfollows.size > 0) return;
    site = null;
    actors.close();
    await (await inspector.catch(() => null))?.close();
  };
  try {
    const { url, statelyUrl } = await inspector;
    return { url, statelyUrl, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

function open({ host = "127.0.0.1", port = 7070 }: InspectActorOptions): SharedInspector {
  let link: ReturnType<Inspector["connect"]> | undefined;
  const actors = new InspectedActors({
    isReady: () => link !== undefined,
    sendFrame: (...args) => link?.take(...args),
  });
  const log = makeLog("warn", { part: "inspector" });
  const starting = startInspector({ ...forApplications, host, port, clock: systemClock, random: systemRandom, log });
  const inspector = starting.then((started) => {
    link = started.connect((frame) => actors.send(frame));
    return started;
  });
  return { inspector, actors, unfollows: new Set() };
}
