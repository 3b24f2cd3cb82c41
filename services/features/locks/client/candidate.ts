/** `election.run`: runs the candidate's statechart, and implements its actions. */
import { candidateEffects, candidateMachine, type CandidateEvent } from "#machines/candidate/machine";
import { QuorateError } from "#common/errors";
import { onAbort } from "#common/waits";
import type { Clock } from "#protocol/ports";
import { hosted, makeChart } from "../../../runtime/actors.ts";
import { isRetryable } from "../../../rpc/call-errors.ts";
import type { RunOptions, Term } from "../../../types/public-types.ts";
import type { ClientClaim } from "./claim.ts";

export interface Candidacy {
  readonly name: string;
  readonly options: RunOptions;
  /** Campaigns once. With `ifAvailable`, it resolves with `undefined` if another candidate leads. */
  readonly campaign: () => Promise<Term | undefined>;
  readonly isClosed: () => boolean;
  readonly work: (term: Term) => Promise<void>;
}

/** Resolves when `signal` has aborted or the client has closed, and the last term is released. @throws the error of `onError`, or without it that of `work`, or an error of a campaign that is not retried. */
export async function runCandidate(
  { name, options: { signal, session, timeoutMs, onError }, campaign, isClosed, work }: Candidacy,
  clock: Clock,
  claimOf: (term: Term) => ClientClaim,
): Promise<void> {
  const errors: unknown[] = [];
  let term: Term;
  let end: () => void;
  const ended = new Promise<void>((resolve) => (end = resolve));
  const isActive = (): boolean => actor.getSnapshot().status === "active";
  const send = (type: CandidateEvent["type"]): void => void (isActive() && actor.send({ type }));
  const fail = (error: unknown): void => {
    errors.push(error);
    send("stop");
  };
  const elected = async (won: Term | undefined): Promise<void> => {
    if (won === undefined) return send("stop");
    term = won;
    return isActive() ? send("elected") : won.release();
  };
  // A lost session or a missing leader is transient, so the candidate campaigns again, unless the caller set a timeout or its own session has ended.
  const notElected = (error: unknown): void => {
    if (signal?.aborted === true || isClosed()) send("stop");
    else if (!isRetryable(error)) fail(error);
    else if (session?.signal.aborted === true) fail(withAdvice(error as QuorateError));
    else if (timeoutMs === undefined) send("failed");
    else fail(error);
  };
  const report = async (error: unknown): Promise<void> => {
    try {
      if (onError === undefined) fail(namingOnError(error));
      else await onError(error);
    } catch (thrown) {
      fail(thrown);
    }
  };
  const lead = async (): Promise<void> => {
    let reported: Promise<void> | undefined;
    try {
      await work(term);
    } catch (error) {
      // An exception from `work` is no failure if the work was asked to stop, or if the term was lost.
      const wasStopped = term.signal.aborted && !claimOf(term).isReleasedByHolder;
      if (!wasStopped && !(error instanceof QuorateError && error.code === "LOCK_LOST")) reported = report(error);
    }
    await term.release().catch(fail);
    if (reported !== undefined) await reported;
    send(reported !== undefined && actor.getSnapshot().matches("leading") ? "failed" : "termEnded");
  };
  const actions = {
    // The campaign starts after this action, because XState warns if an action builds a machine, as the first session does.
    campaign: () => void Promise.resolve().then(campaign).then(elected).catch(notElected),
    startWork: () => void lead(),
    interruptWork: () => claimOf(term).interrupt(),
  };
  const crashed = (error: unknown): void => {
    errors.push(error);
    end();
  };
  const id = `candidate:${name}`;
  const actor = makeChart(hosted(candidateMachine, candidateEffects, { actions }), {
    id,
    clock,
    crashed,
    ended: () => end(),
  });
  actor.start();
  await ended.finally(onAbort(signal, () => send("stop")));
  if (errors.length > 0) throw errors[0];
}

function withAdvice({ code, message, cause }: QuorateError): QuorateError {
  const advice = "run ends with the session that it was given: pass ttlMs instead, and it opens new sessions";
  return new QuorateError(code, `${message}; ${advice}`, cause === undefined ? undefined : { cause });
}

/** Adds the remedy to an error that a failover can cause. The error stays the same object, which its thrower may compare. */
function namingOnError(error: unknown): unknown {
  const advice = "; election.run has ended with this error: pass its option onError, and it campaigns again";
  if (!isRetryable(error)) return error;
  const { message, stack } = error as QuorateError;
  if (message.endsWith(advice)) return error;
  // Node.js prints the stack of an uncaught error, which has its own copy of the message.
  Reflect.set(
    error as QuorateError,
    "stack",
    stack?.replace(message, () => message + advice),
  );
  Reflect.set(error as QuorateError, "message", message + advice);
  return error;
}
