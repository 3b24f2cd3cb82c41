/** A browser tab's connection to `quorate inspect --app`. It is opened again for as long as an actor is inspected. */
import type { AnyActorRef } from "xstate";
import { QuorateError } from "#common/errors";
import type { SendFrame } from "#visualizer/application/application-frames";
import { splitGuards } from "#visualizer/application/guard-frames";
import { closeCodes } from "#visualizer/history/stream";
import { type ActorOptions, InspectedActors } from "./inspected-actors.ts";

const maxUnsentBytes = 1_000_000;
/** The pause doubles with each failed attempt, because the browser logs every one. */
const shortestPauseMs = 500;
const longestPauseMs = 5000;

export class InspectorConnection {
  readonly #server: string;
  readonly #onEnd: () => void;
  readonly #subscriptions = new Set<() => void>();
  readonly #actors = new InspectedActors({
    isOffline: () => this.#socket.readyState !== WebSocket.OPEN,
    // The last records are sent even to a slow reader, because they may say why an actor has failed.
    isReady: () => this.#subscriptions.size === 0 || this.#socket.bufferedAmount < maxUnsentBytes,
    sendFrame: (frame) => splitGuards(frame).forEach((part) => this.#socket.send(JSON.stringify(part))),
  });
  #socket: WebSocket;
  #retry: ReturnType<typeof setTimeout> | undefined;
  #failures = 0;
  #hasEnded = false;

  /** @throws QuorateError CONFIG if `server` is not a WebSocket address. */
  constructor(server: string, onEnd: () => void) {
    this.#server = server;
    this.#onEnd = onEnd;
    this.#socket = this.#open();
  }

  /** @returns a function that stops observing the actor. */
  follow(actor: AnyActorRef, options: ActorOptions): () => void {
    const unsubscribe = this.#actors.follow(actor, options);
    this.#subscriptions.add(unsubscribe);
    return () => {
      if (!this.#subscriptions.delete(unsubscribe)) return;
      unsubscribe();
      // A socket that is still connecting ends once it has sent what is queued.
      if (this.#subscriptions.size === 0 && this.#socket.readyState !== WebSocket.CONNECTING) this.#end();
    };
  }

  #open(): WebSocket {
    const socket = openSocket(this.#server);
    socket.addEventListener("open", () => {
      this.#failures = 0;
      if (this.#subscriptions.size === 0) this.#end();
      else this.#actors.flush();
    });
    socket.addEventListener("message", ({ data }) => {
      try {
        this.#actors.send(JSON.parse(String(data)) as SendFrame);
      } catch {
        warn("its address belongs to another kind of server");
        this.#end();
      }
    });
    socket.addEventListener("close", ({ code, reason }) => this.#onClose(code, reason));
    return socket;
  }

  #onClose(code: number, reason: string): void {
    if (this.#subscriptions.size === 0) return this.#end();
    if (this.#failures === 0) {
      warn(reason || 'start "quorate inspect --app", and use the address that it prints');
      this.#actors.announce();
    }
    if (code === closeCodes.malformed) return this.#end();
    const pauseMs = Math.min(longestPauseMs, shortestPauseMs * 2 ** this.#failures);
    this.#failures += 1;
    this.#retry = setTimeout(() => (this.#socket = this.#open()), pauseMs);
    // Outside a browser, as in a test, a missing inspector must not keep the process alive.
    return void this.#retry.unref?.();
  }

  #end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    clearTimeout(this.#retry);
    for (const unsubscribe of this.#subscriptions) unsubscribe();
    this.#subscriptions.clear();
    this.#actors.flush();
    this.#actors.close();
    this.#socket.close();
    this.#onEnd();
  }
}

function warn(reason: string): void {
  console.warn(`The Quorate inspector is not connected: ${reason}.`);
}

function openSocket(server: string): WebSocket {
  try {
    return new WebSocket(new URL(server));
  } catch {
    // The browser's error quotes the address with its token, so it is not kept as the cause.
    throw new QuorateError("CONFIG", 'server takes the address that "quorate inspect --app" prints');
  }
}
