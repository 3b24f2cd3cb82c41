/** Connects clients and nodes to NATS, and assembles a client. It loads neither storage nor statecharts. */
import process from "node:process";
import { QuorateError } from "#machines/protocol/errors";
import type { Bus, Log } from "#machines/protocol/ports";
import { createClient } from "#services/client/client";
import type { ClientOptions, ConnectionOptions, Logger, QuorateClient } from "#machines/protocol/public-types";
import { connectNatsBus } from "#transport/nats-bus";
import { type Environment, natsTarget } from "./nats-target.ts";
import { makeId, systemClock, systemRandom } from "./system-ports.ts";
import { findOpenTelemetry } from "./open-telemetry.ts";

/** Opens a bus for the sender with this name and boot id. `user` defaults to the user of the connection options. A node passes `nodes`. */
export type MakeBus = (name: string, boot: string, log: Log, user?: string) => Promise<Bus>;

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

/** @throws QuorateError CONFIG, UNAVAILABLE. */
export async function assembleClient(options: ClientOptions, makeBus: MakeBus): Promise<QuorateClient> {
  const id = makeId("c", systemRandom);
  const boot = makeId("b", systemRandom);
  const log = logOf(options.log);
  const [bus, observe] = await Promise.all([makeBus(id, boot, log), findOpenTelemetry(options.cluster)]);
  try {
    const { timeoutMs, maxValueBytes } = options;
    return createClient({
      cluster: options.cluster,
      id,
      boot,
      bus,
      clock: systemClock,
      random: systemRandom,
      timeoutMs,
      maxValueBytes,
      log,
      warnings: options.log === undefined ? processWarnings : log,
      ...(observe === undefined ? {} : { observe }),
    });
  } catch (error) {
    await bus.close();
    throw asConfig(error);
  }
}

/** Reports warnings about API misuse as process warnings, for programs that have no logger. */
const processWarnings: Log = { write: (_level, message) => process.emitWarning(message, "QuorateWarning") };

function asConfig(error: unknown): unknown {
  return error instanceof QuorateError && error.code === "INVALID_ARGUMENT"
    ? new QuorateError("CONFIG", error.message, { cause: error })
    : error;
}

/** Adapts the application's logger. Without a logger, entries are discarded. */
export function logOf(logger: Logger | undefined): Log {
  return {
    write: (level, message, fields = {}) => {
      try {
        logger?.(level, message, fields);
      } catch {
        // An exception from the application's logger must not fail the operation that logs.
      }
    },
  };
}
