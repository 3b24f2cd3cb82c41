/** How calls end when no answer settles them: the errors, in words that say what to do. */
import { requestError, QuorateError } from "#machines/protocol/errors";
import { type Command, formatCommand } from "./command.ts";
import type { ClientOperation } from "./sending/operation.ts";

const retryableCodes: ReadonlySet<string> = new Set(["LOCK_LOST", "UNAVAILABLE", "UNKNOWN_OUTCOME", "TIMEOUT"]);

/** Whether a candidate, or somebody who only looks, may simply try again. */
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

/** The end at the deadline. `why` says what is known of the leader. */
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
