/** The applications that an inspector shows: the process that it runs in, and browser tabs that connect to it. */
import type { AnyStateMachine } from "xstate";
import { QuorateError } from "#common/errors";
import type { Clock } from "#protocol/ports";
import type { Json } from "#protocol/trace";
import type { ApplicationFrame, SendFrame, SendOutcome } from "./application-frames.ts";
import type { Charts } from "../server/charts.ts";
import type { CommandArgs } from "../server/commands.ts";
import type { Hub } from "../server/hub.ts";
import { freeName, nameOf } from "../history/active-state.ts";

/** An application's way into the inspector. */
export interface ApplicationLink {
  /** @param machine of a frame `machine`, if it runs in this process. */
  take(frame: ApplicationFrame, machine?: AnyStateMachine): void;
  close(): void;
}

interface Connected {
  readonly sendFrame: (frame: SendFrame) => void;
  /** Begins the names of its actors: two tabs have the same ones. */
  readonly prefix: string;
  readonly waiting: Map<number, (outcome: SendOutcome) => void>;
}

const maxWaiting = 100;
const maxMachines = 1000;

export class Applications {
  readonly #hub: Hub;
  readonly #charts: Charts;
  readonly #clock: Clock;
  readonly #connected = new Map<string, Connected>();
  #count = 0;

  constructor(hub: Hub, charts: Charts, clock: Clock) {
    this.#hub = hub;
    this.#charts = charts;
    this.#clock = clock;
  }

  connect(sendFrame: Connected["sendFrame"]): ApplicationLink {
    const hub = this.#hub;
    const node = freeName(this.#connected, "app");
    const boot = `b${(this.#count += 1)}`;
    const connected: Connected = { sendFrame, prefix: node === "app" ? "" : `${node} `, waiting: new Map() };
    this.#connected.set(node, connected);
    const names = new Map<string, string>();
    return {
      take: (frame, own) => {
        if (frame.type === "sent") connected.waiting.get(frame.id)?.(frame.outcome);
        if (frame.type === "machine" && names.size < maxMachines) {
          const name = this.#charts.add(frame.definition, own, frame.plain);
          if (name !== undefined) names.set(frame.key, name);
        }
        if (frame.type !== "records") return;
        const time = this.#clock.wall();
        if (frame.gap > 0)
          hub.add([hub.live.add({ what: "gap", gap: { node, missed: frame.gap, by: "inspector" } }, time)]);
        for (const record of frame.records) {
          const machine = names.get(record.machine);
          const actor = `${machine}:${connected.prefix}${record.actor}`;
          if (machine !== undefined)
            hub.add(hub.live.replay({ ...record, node, boot, machine, actor }, time, frame.run));
        }
        if (frame.unlisted === undefined) return;
        const { running, finished } = frame.unlisted;
        hub.add([hub.live.note("unlisted", "", time, { unlisted: { node, running, finished } })]);
      },
      close: () => {
        this.#connected.delete(node);
        for (const answer of connected.waiting.values()) answer("stopped");
        hub.add([hub.live.add({ what: "node", node: { node, boot, state: "gone" } }, this.#clock.wall())]);
      },
    };
  }

  /** The command `actor.send`. @returns a `SendOutcome`. @throws QuorateError INVALID_ARGUMENT, UNAVAILABLE */
  async send({ actor, event }: CommandArgs): Promise<Json> {
    const { type } = (event ?? {}) as { readonly type?: unknown };
    if (typeof actor !== "string" || typeof type !== "string" || /^$|^\*$|^xstate\./.test(type))
      throw new QuorateError("INVALID_ARGUMENT", "an event needs an actor, and a type that is not one of XState's own");
    const connected = this.#connected.get(this.#hub.live.retention.world.actors.get(actor)?.node ?? "");
    if (connected === undefined) return "stopped";
    const { waiting, prefix, sendFrame } = connected;
    if (waiting.size >= maxWaiting) throw new QuorateError("UNAVAILABLE", "the application does not answer");
    const id = (this.#count += 1);
    return new Promise<SendOutcome>((resolve) => {
      waiting.set(id, resolve);
      sendFrame({ id, actor: nameOf(actor).slice(prefix.length), event: { ...(event as CommandArgs), type } });
    }).finally(() => waiting.delete(id));
  }
}
