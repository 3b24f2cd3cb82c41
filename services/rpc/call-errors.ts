/** The errors of calls that end without a usable response, and the classification that all retry loops share. Each message says what the caller can do. */
import { type ErrorCode, requestError, QuorateError } from "#common/errors";
import { isHoldable, isLockKey } from "#protocol/operations/lock";
import type { Withholding } from "#protocol/ports";
import { type Command, formatCommand } from "./command.ts";
import type { ClientOperation } from "./sending/operation.ts";

/**
 * What a retry can achieve after an error.
 * - `transient`: the cluster recovers by itself, so a loop may retry without a limit.
 * - `doubtful`: it usually takes an operator, but the cause can also vanish, as when a second cluster stops or a replica returns.
 * - `permanent`: a retry cannot succeed.
 */
export type ErrorClass = "transient" | "doubtful" | "permanent";

/** A code that is not listed is permanent, so that no loop retries a new code in silence. */
const errorClasses: { readonly [Code in ErrorCode]?: ErrorClass } = {
  LOCK_LOST: "transient",
  UNAVAILABLE: "transient",
  UNKNOWN_OUTCOME: "transient",
  TIMEOUT: "transient",
  SPLIT_CLUSTER: "doubtful",
  CORRUPT: "doubtful",
};

export function classOf(error: unknown): ErrorClass {
  return (error instanceof QuorateError ? errorClasses[error.code] : undefined) ?? "permanent";
}

/** Whether the error is transient, so that a read or an attempt to acquire a lock can be repeated. */
export function isRetryable(error: unknown): boolean {
  return classOf(error) === "transient";
}

/** These codes pass while a cluster or an ensemble is being created. At other times they are permanent. */
const formingCodes: readonly ErrorCode[] = ["NOT_ENABLED", "NO_SUCH_ENSEMBLE", "CHANGE_IN_PROGRESS"];

/** Whether a loop that waits for a cluster or an ensemble to come into being can retry after the error. */
export function isRetryableWhileForming(error: unknown): error is QuorateError {
  return error instanceof QuorateError && (isRetryable(error) || formingCodes.includes(error.code));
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
  const message = `${formatCommand(command)}: ${why}. It may have been applied, or may be later: ${remedyFor(command)}`;
  return requestError("UNKNOWN_OUTCOME", message, { cause });
}

/** `settle` takes only the keys of entries, so it says nothing about a counter or a lock of the same name. */
function remedyFor({ key }: Command): string {
  if (!isLockKey(key)) return "settle the key before you write again: settle() returns what it holds";
  return isHoldable(key)
    ? "check who holds it before you go on"
    : "an addition is safe to repeat only with the same id in the option once";
}

export function tooOld(command: Command, leader: string): QuorateError {
  const advice = "upgrade every node, and then call quorate cluster finalize";
  return requestError(
    "INVALID_ARGUMENT",
    `${formatCommand(command)}: its leader ${leader} runs an earlier release; ${advice}`,
  );
}

export function tooLarge(command: Command, maxMessageBytes: number): string {
  return `${formatCommand(command)} needs more than ${maxMessageBytes} bytes, the most that a message can have: store less`;
}

export const backlog =
  "it waited behind this client's earlier requests: make fewer calls at a time, or allow more timeoutMs";

/** Says why the bus has not sent a request to a node. */
export function withheld(node: string, why: Withholding): string {
  return {
    late: `it has waited for room in the link to ${node}: send less at a time, or allow more timeoutMs`,
    absent: `node ${node} is not there`,
    senders: `too many clients wait to send to ${node}: use fewer clients, or spread the ensembles over more nodes`,
    memory: backlog,
  }[why];
}

/** The error of an operation that has waited in the client until it could not finish in time. */
export function shed(command: Command): QuorateError {
  return requestError("UNAVAILABLE", `${formatCommand(command)} was not applied: ${backlog}`);
}

/** The error of an operation that has reached its deadline. `why` explains why no leader is known, or that the operation was still queued. */
export function expired(operation: ClientOperation, why: string, routesAdvice = ""): QuorateError {
  const { command } = operation;
  if (operation.open.length > 0) {
    const [attempt] = operation.open;
    const silent = `${attempt?.leader.node ?? "the leader"} did not answer in time${routesAdvice}`;
    if (operation.isWrite) return unknown(command, silent);
    return requestError(
      "TIMEOUT",
      `${formatCommand(command)}: ${silent}. Nothing was changed: ask again, or allow more timeoutMs`,
    );
  }
  // In the pause after a refusal, no leader is being searched for, so `why` would wrongly say that no node has answered.
  const isPausing = operation.retryTimer !== undefined && operation.lastRefusal !== "";
  const reason = [operation.lastRefusal, isPausing ? "" : why].filter((part) => part !== "").join("; ");
  return requestError("UNAVAILABLE", `${formatCommand(command)} was not executed: ${reason}`);
}
