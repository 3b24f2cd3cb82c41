/** Warnings about calls that work, but probably not as their caller intends. Rejecting such calls would break working programs. */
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

/**
 * Warns if a call received an options object or a function where it takes no argument. The index and the array that `Array.prototype.map` passes to
 * its callback cause no warning.
 */
export function warnOfSurplus(warn: Warn, call: string, surplus: readonly unknown[], advice: string): void {
  const isIntentional = (argument: unknown): boolean =>
    typeof argument === "function" || Object.prototype.toString.call(argument) === "[object Object]";
  if (surplus.some(isIntentional)) warn(`${call} ignores further arguments: ${advice}`);
}
