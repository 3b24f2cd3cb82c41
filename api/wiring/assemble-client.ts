/** Assembles a client on the bus that the caller provides. It loads neither NATS, storage nor statecharts. */
import { hostname } from "node:os";
import process from "node:process";
import { QuorateError } from "#common/errors";
import { redact } from "#common/secrets";
import type { Bus, Clock, Log } from "#protocol/ports";
import { createClient } from "#services/client/client";
import type { FailureLog } from "#services/rpc/warnings";
import type { ClientOptions, Logger, QuorateClient } from "#services/types/public-types";
import { makeId, systemClock, systemRandom } from "./system-ports.ts";
import { findOpenTelemetry } from "./open-telemetry.ts";

/** Opens a bus for the sender with this name and boot id. `user` defaults to the user of the connection options. A node passes `nodes`. */
export type MakeBus = (name: string, boot: string, log: Log, user?: string) => Promise<Bus>;

/**
 * @param idPrefix begins the client's name in traces.
 * @throws QuorateError CONFIG, UNAVAILABLE.
 */
export async function assembleClient(
  options: ClientOptions,
  makeBus: MakeBus,
  clock: Clock = systemClock,
  idPrefix: string = "c",
): Promise<QuorateClient> {
  const id = makeId(idPrefix, systemRandom);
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
      clock,
      random: systemRandom,
      host: hostname(),
      timeoutMs,
      maxValueBytes,
      log,
      warnings: options.log === undefined ? processWarnings : log,
      failures: options.log === undefined ? failureWarnings() : log,
      ...(observe === undefined ? {} : { observe }),
    });
  } catch (error) {
    await bus.close();
    throw asConfig(error);
  }
}

/** Reports warnings about API misuse as process warnings, for programs that have no logger. */
const processWarnings: Log = { write: (_level, message) => process.emitWarning(message, "QuorateWarning") };

function failureWarnings(): FailureLog {
  const reported = new Set<string>();
  return {
    write: (level, message, fields, cause) => {
      // A listener counts by its source text, so the closures of one function are one cause.
      const key = `${message} ${String(cause)}`;
      if (reported.has(key)) return;
      reported.add(key);
      processWarnings.write(level, redact(`${message}: ${JSON.stringify(fields)}`));
    },
  };
}

function asConfig(error: unknown): unknown {
  return error instanceof QuorateError && error.code === "INVALID_ARGUMENT"
    ? new QuorateError("CONFIG", error.message, { cause: error })
    : error;
}

/** Accepts a promise of any realm, but no other thenable. */
function isPromise(value: unknown): value is Promise<unknown> {
  return Object.prototype.toString.call(value) === "[object Promise]";
}

/** Adapts the application's logger. Without a logger, entries are discarded. */
export function logOf(logger: Logger | undefined): Log {
  return {
    write: (level, message, fields = {}) => {
      try {
        const result: unknown = logger?.(level, message, fields);
        // The result's own `then` could start the work of a lazy promise.
        if (isPromise(result)) void Promise.prototype.then.call(result, undefined, () => undefined);
      } catch {
        // An exception from the application's logger must not fail the operation that logs.
      }
    },
  };
}
