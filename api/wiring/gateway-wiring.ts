/** Gives a gateway its connection to NATS, and a client for each user. */
import type { NatsConnection } from "@nats-io/transport-node";
import { Service } from "#gateway/service";
import type { Log } from "#machines/protocol/ports";
import type { ClientOptions, QuorateClient } from "#services/types/public-types";
import type { Link } from "#transport/nats/link";
import { openLink } from "#transport/nats/own-link";
import { shareLink } from "#transport/nats/shared-link";
import { assembleClient } from "./assemble-client.ts";
import { natsBus } from "./client-wiring.ts";
import { type Environment, natsTarget } from "./nats-target.ts";
import { systemClock, systemRandom } from "./system-ports.ts";

/** @throws QuorateError CONFIG, UNAVAILABLE, FORBIDDEN. */
export async function serveGateway(
  options: ClientOptions,
  log: Log,
  env?: Environment,
): Promise<Pick<Service, "stop" | "problems" | "metrics">> {
  const makeBus = natsBus(options, env);
  const connect = (user: string): Promise<QuorateClient> =>
    assembleClient(
      { ...options, log: (level, message, fields) => log.write(level, message, { ...fields, user }) },
      (name, boot, busLog) => makeBus(name, boot, busLog, user),
    );
  const ports = { connect, log, clock: systemClock, random: systemRandom };
  const service = new Service(options.cluster, await linkOf(options, env), ports);
  await service.start();
  return { stop: () => service.stop(), problems: () => service.problems(), metrics: () => service.metrics() };
}

function linkOf(options: ClientOptions, env: Environment | undefined): Promise<Link> {
  if (options.connection !== undefined) return shareLink(options.connection as NatsConnection, systemClock);
  const { servers, credentials, client } = natsTarget(options, env);
  const named = { name: `quorate ${options.cluster} gateway`, ...client };
  return openLink({ servers, credentials, client: named, clock: systemClock, random: systemRandom });
}
