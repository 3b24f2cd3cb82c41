/** The errors of calls that end without a usable response. Each message says what the caller can do. */
import { requestError, QuorateError } from "#machines/protocol/errors";
import { type Command, formatCommand } from "./command.ts";
import type { ClientOperation } from "./sending/operation.ts";

const retryableCodes: ReadonlySet<string> = new Set(["LOCK_LOST", "UNAVAILABLE", "UNKNOWN_OUTCOME", "TIMEOUT"]);

/** Whether the error is transient, so that a read or an attempt to acquire a lock can be repeated. */
export function isRetryable(error: unknown): boolean {
  return error instanceof QuorateError && retryableCodes.has(error.code);
}

export function closed(): QuorateError {
  return new QuorateError("CLOSED", "the client was closed: make a new one with connect()");
}

export function cancelled(command: Command, sent: "sent" | "not-sent"): QuorateError {
  const how =
    sent === "sent"
      ? "after it was sent: a write may have been applied, or may be later"
      : "before it was sent: it was not applied";
  return requestError("CANCELLED", `${formatCommand(command)} was cancelled ${how}`);
}

export function unknown(command: Command, why: string, cause?: unknown): QuorateError {
  const message = `${formatCommand(command)}: ${why}. It may have been applied, or may be later: settle the key before you write again: settle() returns what it holds`;
  return requestError("UNKNOWN_OUTCOME", message, { cause });
}

export function tooLarge(command: Command, maxMessageBytes: number): string {
  return `${formatCommand(command)} needs more than ${maxMessageBytes} bytes, the most that a message can have: store less`;
}

export const backlog =
  "it waited behind this client's earlier requests: make fewer calls at a time, or allow more timeoutMs";

/** The error of an operation that has reached its deadline. `why` explains why no leader is known, or that the operation was still queued. */
export function expired(operation: ClientOperation, why: string): QuorateError {
  const { command } = operation;
  if (operation.open.length > 0) {
    const [attempt] = operation.open;
    const silent = `${attempt?.leader.node ?? "the leader"} did not answer in time`;
    if (operation.isWrite) return unknown(command, silent);
    return requestError(
      "TIMEOUT",
      `${formatCommand(command)}: ${silent}. Nothing was changed: ask again, or allow more timeoutMs`,
    );
  }
  const reason = operation.lastRefusal === "" ? why : `${operation.lastRefusal}; ${why}`;
  return requestError("UNAVAILABLE", `${formatCommand(command)} was not executed: ${reason}`);
}
