/** Connects clients and nodes to NATS. */
import type { ConnectionOptions } from "#machines/protocol/public-types";
import { connectNatsBus } from "#transport/nats-bus";
import type { MakeBus } from "./assemble-client.ts";
import { type Environment, natsTarget } from "./nats-target.ts";
import { systemClock, systemRandom } from "./system-ports.ts";

/** @throws QuorateError CONFIG */
export function natsBus(options: ConnectionOptions & { readonly cluster: string }, env?: Environment): MakeBus {
  const { servers, credentials, user: ownUser } = natsTarget(options, env);
  return (name, boot, log, user = ownUser) =>
    connectNatsBus({
      ...{ servers, credentials, cluster: options.cluster, name, boot, user },
      clock: systemClock,
      random: systemRandom,
      onWarning: (message, fields) => log.write("warn", message, fields),
      onMalformed: (subject, reason, count) =>
        log.write("warn", "malformed frames dropped", { subject, reason, count }),
      onNewer: (subject, count) =>
        log.write("info", "messages or fields of a newer version were skipped", { subject, count }),
    });
}
