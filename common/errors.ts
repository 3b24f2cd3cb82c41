/**
 * The error catalogue: every code that can reach a user, with its meaning. A test checks docs/reference/ERRORS.md
 * against it.
 */
import { redact } from "./secrets.ts";

export const errorCatalogue = {
  PRECONDITION_FAILED: "The stored version is not the one expected, or the key exists already. Definitely not applied.",
  UNAVAILABLE: "No leader or no quorum could be reached, or the load was too high. Definitely not applied.",
  UNKNOWN_OUTCOME: "The request was sent, but how it ended is not known. It may have been applied, or may be later.",
  TIMEOUT: "A read was not answered in time, or a lock was not free in time.",
  LOCK_LOST:
    "The lock was lost: its session has ended or may have, or its right was revoked. A guarded write was definitely not applied.",
  INVALID_ARGUMENT: "An argument is not usable; the message says which and why.",
  FORBIDDEN: "A right or a permission of the NATS server is missing; the message names it. Definitely not applied.",
  NO_SPACE:
    "Too many of the disks that would store the write are full, or the ensemble has no room for a new key. Definitely not applied.",
  NO_SUCH_ENSEMBLE: "No node that answered knows an ensemble or a keyspace of that name.",
  NOT_ENABLED: "The node is in no cluster yet.",
  ALREADY_ENABLED: "The node is already in a cluster.",
  NOT_A_MEMBER: "The named node or peer is not a member.",
  ALREADY_MEMBER: "The named node or peer is a member already.",
  NOT_IN_CLUSTER: "The named node is not in the cluster.",
  ENSEMBLE_EXISTS:
    "An ensemble or a keyspace of that name exists already, or a restore has found data in it or in the ring.",
  CHANGE_IN_PROGRESS: "Another membership change has not finished.",
  N_VAL_VIOLATION: "More replies are asked for than there are replicas.",
  CORRUPT: "Stored data failed its checks and could not be repaired from other replicas.",
  SPLIT_CLUSTER: "Nodes of two clusters answer under one name.",
  LOCKED: "Another process uses the data directory.",
  DUPLICATE_NODE: "Another process runs under the name of this node.",
  STALE_DATA: "The data directory is an old copy: other nodes remember a newer state of this directory.",
  NO_SUCH_ACTOR: "No durable actor has that id.",
  ACTOR_FINISHED: "The durable actor has finished, and takes no more events.",
  ACTOR_MISMATCH: "The stored actor does not fit the machine, or has a newer version. It was not changed.",
  STEP_FAILED: "The machine's code has thrown, or its transitions loop without end. Nothing of the step was stored.",
  EVENT_IGNORED: "The event was sent with the option strict, and matches no transition. Nothing was stored.",
  INPUT_DROPPED: "A durable actor has discarded an event, a result or an effect.",
  ACTOR_FAILED: "A durable actor has ended in an error, or a restore has left it inconsistent with its children.",
  EFFECT_STUCK: "An effect of a durable actor hangs, or its workers keep dying.",
  CANCELLED: "The caller's AbortSignal fired. A write may have been applied.",
  CONFIG: "The configuration is not usable; the message says what to change.",
  CLOSED: "The node or client was closed.",
} as const;

export type ErrorCode = keyof typeof errorCatalogue;

export function isErrorCode(value: unknown): value is ErrorCode {
  return typeof value === "string" && Object.hasOwn(errorCatalogue, value);
}

/** The only error that Quorate's public calls reject with. `code` is stable; `message` says what to do. */
export class QuorateError extends Error {
  readonly code: ErrorCode;
  /** On PRECONDITION_FAILED from a commit: the keys whose checks have failed. */
  declare readonly keys?: readonly string[];
  override readonly name = "QuorateError";

  constructor(code: ErrorCode, message: string, options?: { cause?: unknown }) {
    // Redact the message, because messages quote the caller's arguments, and a caller may have passed a credential by
    // mistake.
    super(redact(message), options);
    this.code = code;
  }
}

recogniseAcrossCopies(QuorateError, "QuorateError");

/**
 * Makes `instanceof` true for the errors of every copy of this package. A program can have two copies: Jest or a
 * bundler may load both the CommonJS build and the ES modules. For subclasses of `type`, `instanceof` keeps its
 * standard behaviour.
 */
export function recogniseAcrossCopies(type: abstract new (...args: never[]) => Error, name: string): void {
  const brand = Symbol.for(`quorate.${name}`);
  Object.defineProperty(type.prototype, brand, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === "object" && value !== null && brand in value;
    },
  });
}

/**
 * Creates an error without a stack trace, for a failed request. Such an error is created where a response arrives or a
 * timer fires, so its stack would not show the caller, and capturing it costs as much as the rest of the request.
 */
export function requestError(code: ErrorCode, message: string, options?: { cause?: unknown }): QuorateError {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 0;
  try {
    return new QuorateError(code, message, options);
  } finally {
    Error.stackTraceLimit = limit;
  }
}

/** A broken invariant, which is a bug in Quorate. It crashes the actor in which it occurs, also in production. */
export class InvariantError extends Error {
  override readonly name = "InvariantError";
}

/** @throws InvariantError when `condition` is false. */
export function invariant(condition: boolean, what: string): asserts condition {
  if (!condition) throw new InvariantError(`broken invariant: ${what}`);
}
