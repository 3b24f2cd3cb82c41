/** Two gateways in a queue group. The real dispatcher answers each request, and this file stands in for NATS. */
import { Dispatcher } from "#gateway/dispatcher";
import type { Reply } from "#gateway/replies";
import type { CallName } from "#gateway/schema";
import { anyUser } from "#protocol/identifiers";
import { ensembleName, type SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import { Fleet } from "../fleet.ts";
import type { Stage } from "../stage.ts";

/** A reply has the fields of its call, or an error. A caller that gets no reply sees UNKNOWN_OUTCOME. */
export type Answer<Fields> = (Fields & { readonly error?: undefined }) | { readonly error: { readonly code: string } };
export type Request = Readonly<Record<string, unknown>> & { readonly waitMs?: number };
export type Ask = <Fields = object>(call: CallName, request: Request) => Promise<Answer<Fields>>;

/** What a program of a JSON caller works with. */
export interface JsonProcess {
  readonly stage: Stage;
  readonly client: SimulatedClient;
  readonly random: SeededRandom;
  readonly ask: Ask;
}

const maxPayload = 2 ** 20;
const timeoutMs = 1500;
const hopMs = 0.2;

/** Runs a dispatcher in the process of `client`. */
export function dispatcherIn(stage: Stage, client: SimulatedClient, random: SeededRandom): Dispatcher {
  let connections = 0;
  return new Dispatcher({
    clock: client.clock,
    random,
    connect: async (user) =>
      stage.cluster.client(`${client.name}-${(connections += 1)}`, timeoutMs, client.clock, user).api,
    log: {
      write: (level, message, fields) =>
        level === "error" && stage.found("crash", `${client.name}: ${message} ${JSON.stringify(fields)}`),
    },
  });
}

export async function answer<Fields>(
  dispatcher: Dispatcher,
  call: string,
  request: Request,
  user?: string,
): Promise<Answer<Fields>> {
  return JSON.parse((await replyTo(dispatcher, call, request, user)).body) as Answer<Fields>;
}

function replyTo(dispatcher: Dispatcher, call: string, request: Request, user: string = anyUser): Promise<Reply> {
  const body = Buffer.from(JSON.stringify({ ensemble: ensembleName, timeoutMs, ...request }));
  return dispatcher.answer(user, call, body, maxPayload);
}

export class Gateways {
  readonly fleet: Fleet;
  readonly #stage: Stage;
  readonly #dispatchers = new Map<SimulatedClient, Dispatcher>();

  constructor(stage: Stage) {
    this.#stage = stage;
    const main = async (client: SimulatedClient, random: SeededRandom): Promise<void> =>
      void this.#dispatchers.set(client, dispatcherIn(stage, client, random));
    this.fleet = new Fleet(stage, { role: "gateway", name: "gateway", size: 2, outlivesCluster: true, main });
  }

  /** Returns the function with which a caller sends a request to any gateway. */
  connect(caller: SimulatedClient, random: SeededRandom): Ask {
    const stage = this.#stage;
    return <Fields>(call: string, request: Request) =>
      new Promise<Answer<Fields>>((resolve) => {
        const reply = (given: Answer<Fields>): void =>
          stage.after(hopMs, () => caller.bus.isConnected && caller.clock.enter(() => resolve(given)));
        caller.clock.setTimer(
          () => resolve({ error: { code: "UNKNOWN_OUTCOME" } }),
          (request.waitMs ?? 0) + 2 * timeoutMs,
        );
        const running = this.fleet.running.filter((one) => this.#dispatchers.get(one)?.isServing);
        if (!caller.bus.isConnected || !caller.clock.isAlive) return;
        if (running.length === 0) return reply({ error: { code: "UNAVAILABLE" } });
        const gateway = random.pick(running);
        const serve = async (): Promise<void> => {
          const { body, undelivered } = await replyTo(this.#dispatchers.get(gateway) as Dispatcher, call, request);
          const given = JSON.parse(body) as Answer<Fields>;
          if (given.error?.code === "INVALID_ARGUMENT")
            stage.found("gateway", `refusal: ${call}: ${JSON.stringify(given)}`);
          // NATS reports that a dead caller has no subscription. It has not noticed yet if one is cut off.
          if (caller.clock.isAlive) reply(given);
          else if (undelivered !== undefined) gateway.clock.setTimer(undelivered, 2 * hopMs);
        };
        stage.after(hopMs, () => stage.run(gateway, serve));
      });
  }
}
