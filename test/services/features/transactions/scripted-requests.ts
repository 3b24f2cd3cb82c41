/** The client's side of transactions in virtual time. The test plays the leader, and answers each request itself. */
import { type ErrorCode, QuorateError } from "#common/errors";
import type { ClientResponse } from "#protocol/messages";
import { type Commit, type CommitConflict, decodeCommit } from "#protocol/operations/commit";
import { toJsonBytes } from "#protocol/operations/lock";
import { loadTransactions, transactionCalls } from "#services/features/transactions/client/calls";
import { OpenClaims } from "#services/features/transactions/client/open-claims";
import type { Requests } from "#services/rpc/requests";
import { encodeValue } from "#services/rpc/values/values";
import type { CallOptions } from "#services/types/public-types";
import { VirtualClock } from "#test/support/virtual-clock";

// The first `transaction` would load its chart, which takes time that is not virtual.
await loadTransactions();

/** A response, or the code of the error with which the request ends without one. */
export type Answer = Partial<ClientResponse> | ErrorCode;

export const found = (value: unknown, version = "1.1"): Answer => ({ value: encodeValue(value, 1000), version });
export const absent: Answer = { code: "absent" };
export const accepted = (...versions: string[]): Answer => ({ value: toJsonBytes(versions) });
export const conflict = (details: Partial<CommitConflict> = {}): Answer => ({
  code: "PRECONDITION_FAILED",
  value: toJsonBytes({ failed: [], pauseMs: 0, ...details }),
});

interface Sent {
  /** The operation, or the step of a request about a claim. */
  readonly kind: string;
  readonly key: string;
  readonly commit: Commit | null;
  readonly options: CallOptions | undefined;
  answer(answer: Answer): void;
}

export function scriptedClient(ensemble = "demo") {
  const clock = new VirtualClock();
  const beganMs = clock.now();
  const sent: Sent[] = [];
  const call: Requests["call"] = ({ op, key, value }, options, result) => {
    const commit = decodeCommit(value);
    const step = commit?.contender?.step ?? "attempt";
    const answered = new Promise<Answer>((answer) => {
      sent.push({ kind: step === "attempt" ? op : step, key, commit, options, answer });
    });
    return answered.then((answer) => {
      if (typeof answer === "string") throw new QuorateError(answer, "the request has failed");
      return result({ code: "ok", value: null, version: "", message: "", ...answer } as ClientResponse, {} as never);
    });
  };
  const ports = {
    ...{ requests: { call } as Requests, claims: new OpenClaims(), clock, random: { below: () => 1 } },
    ...{ timeoutMs: 1000, maxValueBytes: 100_000 },
  };
  /** Answers the newest request, each time after the client has done what it can. */
  const answer = async (...answers: Answer[]): Promise<void> => {
    for (const one of answers) {
      await clock.advance(0);
      sent.at(-1)?.answer(one);
    }
    await clock.advance(0);
  };
  /** Follows a call. `code` is "ok", the code of its error, or the message of an error without one. */
  const follow = (work: Promise<unknown>) => {
    const seen: { code?: string; atMs?: number; result?: unknown } = {};
    const end = (code: string, result: unknown) => Object.assign(seen, { code, result, atMs: clock.now() - beganMs });
    work.then(
      (result) => end("ok", result),
      (error: QuorateError) => end(error.code ?? error.message, error),
    );
    return seen;
  };
  const kinds = (): string => sent.map(({ kind }) => kind).join(" ");
  return {
    ...transactionCalls<unknown>(ensemble, ports, () => Promise.reject(new Error("the test settles no key"))),
    clock,
    ports,
    sent,
    answer,
    follow,
    kinds,
  };
}

/** Runs promise jobs, but not the end of the turn. */
export async function promiseJobs(): Promise<void> {
  for (let hop = 0; hop < 20; hop += 1) await Promise.resolve();
}
