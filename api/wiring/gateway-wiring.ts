/** Gives a gateway its connection to NATS, and a client for each user. */
import type { NatsConnection } from "@nats-io/transport-node";
import { sizeBytesOf } from "#common/input/units";
import { minReplyBytes } from "#gateway/limits";
import { Service } from "#gateway/service";
import type { Log } from "#protocol/ports";
import type { ClientOptions, QuorateClient } from "#services/types/public-types";
import { Census } from "#transport/census/census";
import type { Link } from "#transport/nats/link";
import { openLink } from "#transport/nats/own-link";
import { shareLink } from "#transport/nats/shared-link";
import { Subjects } from "#transport/subjects";
import { assembleClient } from "./assemble-client.ts";
import { natsBus } from "./client-wiring.ts";
import { type Environment, natsTarget } from "./nats-target.ts";
import { makeId, systemClock, systemRandom } from "./system-ports.ts";
import { formatOption, refuse } from "./validate.ts";

/** @throws QuorateError CONFIG, UNAVAILABLE, FORBIDDEN. */
export async function serveGateway(
  { maxReplyBytes: given, ...options }: ClientOptions & { readonly maxReplyBytes?: number | undefined },
  log: Log,
  env?: Environment,
): Promise<Pick<Service, "stop" | "problems" | "metrics">> {
  const maxReplyBytes = replyLimitOf(given, env);
  const makeBus = natsBus(options, env);
  const link = await linkOf(options, env);
  const sender = { name: makeId("c", systemRandom), boot: makeId("b", systemRandom) };
  const subjects = new Subjects(options.cluster);
  const census = Census.of(link, { ...sender, subjects, clock: systemClock, random: systemRandom });
  const connect = (user: string): Promise<QuorateClient> =>
    assembleClient(
      { ...options, log: (level, message, fields) => log.write(level, message, { ...fields, user }) },
      async (name, boot, busLog) => {
        const bus = await makeBus(name, boot, busLog, user);
        // A server does not report a route that only stalls, nor any with `no_advertise`.
        bus.listen({ moved: () => census?.doubt() });
        return bus;
      },
    );
  const ports = { connect, log, maxReplyBytes, clock: systemClock, random: systemRandom };
  const service = new Service(options.cluster, link, ports);
  await service.start();
  census?.followRoutes();
  const stop = (): Promise<void> => {
    census?.close();
    return service.stop();
  };
  return { stop, problems: () => service.problems(), metrics: () => service.metrics() };
}

/** The variable also reaches the gateways of `quorate node` and `quorate up`. @throws QuorateError CONFIG */
function replyLimitOf(given: number | undefined, env: Environment = process.env): number | undefined {
  const checked = (bytes: number | undefined, problem: string): number =>
    bytes !== undefined && Number.isSafeInteger(bytes) && bytes >= minReplyBytes ? bytes : refuse(problem);
  const takes = `takes a whole number of bytes from ${minReplyBytes}`;
  if (given !== undefined) return checked(given, `maxReplyBytes ${takes}, not ${formatOption(given)}`);
  const text = env["QUORATE_MAX_REPLY_BYTES"]?.trim() ?? "";
  if (text === "") return undefined;
  const bytes = /^\d+$/.test(text) ? Number(text) : sizeBytesOf(text);
  return checked(bytes, `QUORATE_MAX_REPLY_BYTES ${takes}, or a size such as 1MiB, not ${formatOption(text)}`);
}

function linkOf(options: ClientOptions, env: Environment | undefined): Promise<Link> {
  if (options.connection !== undefined) return shareLink(options.connection as NatsConnection, systemClock);
  const { servers, credentials, client } = natsTarget(options, env);
  const named = { name: `quorate ${options.cluster} gateway`, ...client };
  return openLink({
    servers,
    credentials,
    client: named,
    clock: systemClock,
    random: systemRandom,
    staysSubscribed: true,
  });
}
