/** Connects clients and nodes to NATS, and puts a client together. Loads neither storage nor statecharts. */
import process from "node:process";
import { QuorateError } from "#machines/protocol/errors";
import type { Bus, Log } from "#machines/protocol/ports";
import { createClient } from "#services/client/client";
import type { ClientOptions, ConnectionOptions, Logger, QuorateClient } from "#machines/protocol/public-types";
import { connectNatsBus } from "#transport/nats-bus";
import { type Environment, natsTarget } from "./nats-target.ts";
import { makeId, systemClock, systemRandom } from "./system-ports.ts";
import { findOpenTelemetry } from "./open-telemetry.ts";

/** Makes the bus that a sender of this name and boot speaks on. A node's user is `nodes`; that of others is the one of the options unless given. */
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

/** A program without a logger must still hear of its mistakes. */
const processWarnings: Log = { write: (_level, message) => process.emitWarning(message, "QuorateWarning") };

function asConfig(error: unknown): unknown {
  return error instanceof QuorateError && error.code === "INVALID_ARGUMENT"
    ? new QuorateError("CONFIG", error.message, { cause: error })
    : error;
}

/** The application's own logger. Without one, a client says what it has to say through its calls. */
export function logOf(logger: Logger | undefined): Log {
  return {
    write: (level, message, fields = {}) => {
      try {
        logger?.(level, message, fields);
      } catch {
        // It is the application's: nothing here may fail for it.
      }
    },
  };
}
