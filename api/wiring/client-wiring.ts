/** Connects clients and nodes to NATS. */
import type { NatsConnection } from "@nats-io/transport-node";
import type { Log } from "#protocol/ports";
import type { ConnectionOptions } from "#services/types/public-types";
import { type BusOptions, connectNatsBus, shareNatsBus } from "#transport/nats-bus";
import type { MakeBus } from "./assemble-client.ts";
import { type Environment, natsTarget, userOnConnection } from "./nats-target.ts";
import { systemClock, systemRandom } from "./system-ports.ts";

/** @throws QuorateError CONFIG */
export function natsBus(options: ConnectionOptions & { readonly cluster: string }, env?: Environment): MakeBus {
  const { cluster, connection } = options;
  if (connection !== undefined) {
    const ownUser = userOnConnection(options, env);
    return (name, boot, log, user = ownUser) =>
      shareNatsBus(connection as NatsConnection, { cluster, name, boot, user, ...portsOf(log) });
  }
  const { user: ownUser, ...target } = natsTarget(options, env);
  return (name, boot, log, user = ownUser) => connectNatsBus({ ...target, cluster, name, boot, user, ...portsOf(log) });
}

function portsOf(log: Log): Omit<BusOptions, "cluster" | "name" | "boot"> {
  return {
    clock: systemClock,
    random: systemRandom,
    onWarning: (message, fields) => log.write("warn", message, fields),
    onMalformed: (subject, reason, count) => log.write("warn", "malformed frames dropped", { subject, reason, count }),
    onNewer: (subject, count) =>
      log.write("info", "messages or fields of a newer version were skipped", { subject, count }),
  };
}
