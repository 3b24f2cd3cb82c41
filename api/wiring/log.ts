/** The default log of a node. */
import { pino } from "pino";
import { inertJson } from "#common/ci-commands";
import type { Log } from "#protocol/ports";
import type { NodeOptions } from "#services/types/public-types";

/** The maximum size of the log lines that are buffered while stderr cannot be written. Further lines are dropped. */
const maxBacklogBytes = 1_000_000;

/** Logs JSON lines to stderr. A line that cannot be written is retried with the next one, so logging never crashes or blocks the process. */
export function makeLog(level: NonNullable<NodeOptions["logLevel"]>, bindings: Readonly<Record<string, string>>): Log {
  const stderr = pino.destination({
    fd: 2,
    sync: true,
    maxLength: maxBacklogBytes,
    retryEAGAIN: () => false,
  });
  stderr.on("error", () => undefined);
  const logger = pino({ level, base: { ...bindings }, hooks: { streamWrite: inertJson } }, stderr);
  return { write: (at, message, fields) => logger[at](fields ?? {}, message) };
}
