/** What a node writes to its log. */
import { pino } from "pino";
import type { Log } from "#machines/protocol/ports";
import type { NodeOptions } from "#machines/protocol/public-types";

/** Bytes of lines that wait for a full disk or a slow reader. Above it, new lines are dropped. */
const maxBacklogBytes = 1_000_000;

/** JSON lines on stderr. Those that cannot be written now are tried again with the next one: logging never ends or holds a process. */
export function makeLog(level: NonNullable<NodeOptions["logLevel"]>, bindings: Readonly<Record<string, string>>): Log {
  const stderr = pino.destination({
    ...{ fd: 2, sync: true, maxLength: maxBacklogBytes },
    retryEAGAIN: () => false,
  });
  stderr.on("error", () => undefined);
  const logger = pino({ level, base: { ...bindings } }, stderr);
  return { write: (at, message, fields) => logger[at](fields ?? {}, message) };
}
