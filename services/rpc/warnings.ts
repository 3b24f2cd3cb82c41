/** The channels for what a client has to report outside the result of a call. */
import type { Log, LogLevel } from "#protocol/ports";

/** Reports each distinct message once. */
export type Warn = (message: string) => void;

/** Receives the failures of listeners and mirrors, which no call can throw. */
export interface FailureLog {
  /** @param cause is the listener or the error code. Without a logger, each cause is reported only once. */
  write(level: LogLevel, message: string, fields: Readonly<Record<string, unknown>>, cause: unknown): void;
}

export function warnOnce(log: Log | undefined): Warn {
  const reported = new Set<string>();
  return (message) => {
    if (reported.has(message)) return;
    reported.add(message);
    log?.write("warn", message);
  };
}
