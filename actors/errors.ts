/** The errors of durable actors, and what a worker does about each. */
import { QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";
import { formatArgument, invalid } from "#services/rpc/arguments";
import { type Address, idOf } from "./storage/keys.ts";
import { type ActorRecord, stateText } from "./storage/actor-record.ts";

export function describeActor(address: Address): string {
  return `${address.includes("/") ? "a child of the" : "the"} actor ${formatArgument(idOf(address))}`;
}

export function noSuchActor(address: Address): QuorateError {
  return new QuorateError("NO_SUCH_ACTOR", `${describeActor(address)} was never started, or is not kept any more`);
}

export function actorFinished(address: Address, { status, value }: ActorRecord): QuorateError {
  const where = `in the state ${formatArgument(stateText(value))} with the status ${status}`;
  return new QuorateError("ACTOR_FINISHED", `${describeActor(address)} has finished ${where}`);
}

/** Continues a mismatch of inline logic, which needs no change of the source. */
export const bundlingAdvice =
  "; bundling or minifying changes inline logic too, so run the same build in all processes, or name the logic in setup({ actors })";

export function mismatch(address: Address, { value }: ActorRecord, why: string, cause?: unknown): QuorateError {
  const message = `${describeActor(address)} in the state ${formatArgument(stateText(value))} does not fit the machine`;
  return new QuorateError("ACTOR_MISMATCH", `${message}: ${why}`, cause === undefined ? undefined : { cause });
}

/** Ends a list that has passed over `count` actors, the first of them with the error `cause`. */
export function incompleteList(cause: Error, count: number): QuorateError {
  const actors = count === 1 ? "an actor" : `${count} actors`;
  const message = `the list is incomplete, because this code cannot read ${actors}: ${cause.message}`;
  return new QuorateError("ACTOR_MISMATCH", message, { cause });
}

/** A worker leaves such an actor to the others, and does not mark its jobs as failing (A9). */
export class NewerActorError extends QuorateError {
  constructor(address: Address, { value }: ActorRecord, why: string) {
    super("ACTOR_MISMATCH", `${describeActor(address)} in the state ${formatArgument(stateText(value))} ${why}`);
  }
}

/** A worker leaves such an actor to the others too. It reports that, because all workers may lack the option (A11). */
export class MissingIndexError extends NewerActorError {
  constructor(address: Address, record: ActorRecord, need = "the option index") {
    super(address, record, `is indexed, so only a process with ${need} can make its steps`);
  }
}

/** Whether the error is a normal part of a deployment, which nobody needs to hear of. */
export function isLeftToNewerCode(error: unknown): boolean {
  return error instanceof NewerActorError && !(error instanceof MissingIndexError);
}

/** A step has too many jobs only until earlier named actions have run, which wait for no step. */
export class BacklogError extends QuorateError {
  constructor(message: string) {
    super("INVALID_ARGUMENT", message);
  }
}

export function stepFailed(address: Address, state: string, eventType: string, cause: unknown): QuorateError {
  const where = state === "" ? "" : ` in the state ${formatArgument(state)}`;
  const message = `${describeActor(address)} has thrown${where} on ${formatArgument(eventType)}, so nothing was stored`;
  return new QuorateError("STEP_FAILED", `${message}: ${textOf(cause)}`, { cause });
}

/** Refuses what needs a live process (A7). */
export function notDurable(state: string, what: string): QuorateError {
  const where = state === "" ? "the machine" : `the state ${formatArgument(state)}`;
  return new QuorateError("INVALID_ARGUMENT", `${where} ${what}, which a durable actor cannot do`);
}

export function hasCode(error: unknown, ...codes: readonly string[]): error is QuorateError {
  return error instanceof QuorateError && codes.includes(error.code);
}

/** Whether the job itself has failed, as opposed to the way to the store. */
export function isJobFailure(error: unknown): boolean {
  return hasCode(error, "STEP_FAILED", "ACTOR_MISMATCH", "INVALID_ARGUMENT") && !(error instanceof NewerActorError);
}

const notices = new WeakSet<object>();

/** Marks an error that the error callback gets although no job has failed, such as advice about the machine. */
export function asNotice<E>(error: E): E {
  if (typeof error === "object" && error !== null) notices.add(error);
  return error;
}

export function isNotice(error: unknown): boolean {
  return notices.has(error as object);
}

/** Whether the same request may succeed later without anybody's help. */
export function isTransient(error: unknown): boolean {
  return hasCode(error, "UNAVAILABLE", "TIMEOUT", "UNKNOWN_OUTCOME", "PRECONDITION_FAILED", "LOCK_LOST");
}

/** Whether a worker cannot go on. */
export function isFatal(error: unknown): boolean {
  return hasCode(error, "CLOSED", "FORBIDDEN", "NO_SUCH_ENSEMBLE", "SPLIT_CLUSTER");
}

/** A user's code can throw a value that has no text, such as an object without a prototype. */
export function textOf(thrown: unknown): string {
  try {
    return String(messageOf(thrown));
  } catch {
    return "a value that is no error";
  }
}

/**
 * Returns the result of the user's predicate as a boolean.
 * @throws QuorateError INVALID_ARGUMENT for a promise, which would count as true whatever its value.
 */
export function checkedVerdict(predicate: string, result: unknown): boolean {
  if (typeof (result as Partial<PromiseLike<unknown>> | null | undefined)?.then !== "function") return Boolean(result);
  // Nobody else waits for the promise, so its rejection would end the process.
  Promise.resolve(result).catch(() => undefined);
  throw invalid(`${predicate} has returned a promise, but it cannot be async`);
}
