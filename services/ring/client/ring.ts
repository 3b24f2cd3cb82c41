/** Builds the object that `client.ring(bucket)` returns. Each call but `read` returns one reply for each vnode. */
import { type ErrorCode, QuorateError } from "#common/errors";
import {
  newestFirst,
  type RingOp,
  type RingReply,
  stampOf,
  type VnodeError,
} from "#machines/protocol/ring/ring-messages";
import { maxPartitions, partitionId } from "#machines/protocol/ring/ring";
import type { Clock } from "#machines/protocol/ports";
import { StampClock } from "#machines/protocol/ring/ring-stamp";
import { isAtom, type RingTerm } from "#machines/protocol/ring/ring-key";
import type { QuorateClient, RingCallOptions, RingClient, RingOptions, VnodeAnswer } from "../../types/public-types.ts";
import { RingBackupCalls } from "./ring-backup.ts";
import { RingError } from "./ring-error.ts";
import { checkKey, checkOptions, invalid, formatArgument, formatNumber } from "../../rpc/arguments.ts";
import { givenNames, ignoredByKeyReads, ignoredByKeyWrites } from "../../rpc/shared-options.ts";
import { type RingCommand, type RingRequestPorts, RingRequests, type RingResult } from "./ring-requests.ts";
import { decodeValue, encodeValue } from "../../rpc/values/values.ts";

export interface RingPorts {
  readonly requests: RingRequests;
  readonly stamps: StampClock;
  readonly clock: Clock;
  defaultTimeoutMs(): number;
  readonly maxValueBytes: number;
}

/** Source: riak_core's default n_val. */
const defaultReplicas = 3;
/**
 * The maximum number of attempts of a write that vnodes reject for its timestamp. Each has a better one, so only
 * constant contention uses them up.
 */
const maxAttempts = 8;

interface QuorumCounts {
  readonly n: number;
  readonly required: number;
  readonly primaries: number;
}

/** Creates the client's ring support: `ring` is the public method, and `requests` handles the incoming responses. */
export function makeRings(
  ports: Omit<RingPorts, "requests" | "stamps" | "defaultTimeoutMs"> &
    RingRequestPorts & { readonly writer: string; readonly timeoutMs: number },
) {
  const requests = new RingRequests(ports);
  const stamps = new StampClock(ports.writer, () => ports.clock.wall());
  const ring: QuorateClient["ring"] = (bucket, options = {}) =>
    makeRingClient(bucket, options, { ...ports, requests, stamps, defaultTimeoutMs: () => ports.timeoutMs });
  return { requests, ring, backup: new RingBackupCalls(ring, ports, requests) };
}

/** @throws QuorateError INVALID_ARGUMENT, N_VAL_VIOLATION. */
function makeRingClient<T>(bucket: RingTerm, options: RingOptions, ports: RingPorts): RingClient<T> {
  checkTerm("the bucket", bucket);
  checkRingOptions(options);
  readCounts(options);
  writeCounts(options);

  const read = async (op: "get" | "ping", key: RingTerm, call: RingCallOptions | undefined) =>
    answersOf<T>(
      { op, key },
      await request(ports, { op, bucket, key, value: null }, readCounts({ ...options, ...countsIn(call) }), call),
    );
  const write = async (op: "put" | "delete", key: RingTerm, value: Uint8Array | null, call?: RingCallOptions) =>
    answersOf<T>(
      { op, key },
      await request(ports, { op, bucket, key, value }, writeCounts({ ...options, ...countsIn(call) }), call),
    );

  return {
    bucket,
    get: async (key: RingTerm, call?: RingCallOptions & { resolve?: (answers: VnodeAnswer<T>[]) => unknown }) => {
      checkTerm("the key", key);
      if (call?.resolve !== undefined && typeof call.resolve !== "function")
        throw invalid(`resolve takes a function that is called with the replies, not ${formatArgument(call.resolve)}`);
      const answers = await read("get", key, call);
      return call?.resolve === undefined ? answers : call.resolve(answers);
    },
    read: async (key, call) => {
      checkTerm("the key", key);
      const { replies } = await request(
        ports,
        { op: "get", bucket, key, value: null },
        readCounts({ ...options, ...countsIn(call) }),
        call,
        optionNames,
      );
      const { body } = replies.toSorted(newestFirst)[0] ?? {};
      return body?.kind === "found" ? (decodeValue(body.value, formatTerm(key)) as T) : undefined;
    },
    put: async (key, value, call) => {
      checkTerm("the key", key);
      return write("put", key, encodeValue(value, ports.maxValueBytes), call);
    },
    delete: async (key, call) => {
      checkTerm("the key", key);
      return write("delete", key, null, call);
    },
    ping: async (key, call) => {
      checkTerm("the key", key);
      return read("ping", key, call);
    },
  } as RingClient<T>;
}

function checkTerm(what: string, term: unknown): asserts term is RingTerm {
  if (isAtom(term)) return;
  if (typeof term !== "string")
    throw invalid(`${what} must be a string, or an atom of 1 to 255 Latin-1 characters, not ${formatArgument(term)}`);
  checkKey(term);
}

const optionNames = ["n", "r", "w", "pr", "pw"];

function checkRingOptions(options: unknown): void {
  if (typeof options !== "object" || options === null) throw invalid("a ring takes an object of options");
  for (const name of givenNames(options))
    if (!optionNames.includes(name))
      throw invalid(`a ring has no option ${formatArgument(name)}; it takes ${optionNames.join(", ")}`);
}

/** Extracts the quorum sizes that a call's options set. */
function countsIn(call: RingCallOptions | undefined): RingOptions {
  const { n, r, w, pr, pw } = call ?? {};
  return Object.fromEntries(Object.entries({ n, r, w, pr, pw }).filter(([, count]) => count !== undefined));
}

function readCounts({ n, r, pr }: RingOptions): QuorumCounts {
  return countsOf(n ?? defaultReplicas, "r", r, "pr", pr);
}

function writeCounts({ n, w, pw }: RingOptions): QuorumCounts {
  return countsOf(n ?? defaultReplicas, "w", w, "pw", pw);
}

/**
 * Applies the defaults to the quorum sizes, and validates them. By default a majority must reply, and all those replies
 * must come from primaries. At most `n - 1` primaries are required by default, so that one node that is down cannot
 * fail the request.
 */
function countsOf(
  n: number,
  name: string,
  replies: number | undefined,
  primaryName: string,
  primary?: number,
): QuorumCounts {
  checkCount("n", n, 1);
  const required = replies ?? Math.floor(n / 2) + 1;
  checkCount(name, required, 1);
  const primaries = primary ?? Math.min(required, n - 1);
  checkCount(primaryName, primaries, 0);
  if (required > n)
    throw new QuorateError("N_VAL_VIOLATION", `${name} is ${required}, but only ${n} vnodes hold a key (n)`);
  if (primaries > required)
    throw new QuorateError(
      "N_VAL_VIOLATION",
      `${primaryName} is ${primaries}, but only ${required} replies are awaited`,
    );
  return { n, required, primaries };
}

function checkCount(name: string, count: unknown, min: number): void {
  if (typeof count === "number" && Number.isInteger(count) && count >= min && count <= maxPartitions) return;
  throw invalid(`${name} must be a whole number from ${min} to ${maxPartitions}, not ${formatNumber(count)}`);
}

// ------------------------------------------------------------------------------------------------------------- requests

type RingCall = Pick<RingCommand, "op" | "bucket" | "key" | "value">;

async function request(
  ports: RingPorts,
  target: RingCall,
  counts: QuorumCounts,
  call: RingCallOptions | undefined,
  names: readonly string[] = [...optionNames, "resolve"],
): Promise<NonNullable<RingResult>> {
  const { requests, stamps, clock } = ports;
  const isWrite = target.op === "put" || target.op === "delete";
  checkOptions(call, 1, names, isWrite ? ignoredByKeyWrites : ignoredByKeyReads);
  const beganMs = clock.now();
  const timeoutMs = (): number => call?.timeoutMs ?? ports.defaultTimeoutMs();
  const deadlineMs = (): number => beganMs + timeoutMs();
  let mayBeApplied = false;
  for (let attempt = 1; ; attempt += 1) {
    const stamp = isWrite ? stamps.next(target) : null;
    const result = await requests.request({ ...target, ...counts, stamp }, deadlineMs, call?.signal);
    for (const { body } of result?.replies ?? [])
      if ("stamp" in body && body.stamp !== null) stamps.saw(target, body.stamp);
    if (result?.end === "met") {
      if (stamp !== null) stamps.saw(target, stamp);
      return result;
    }
    // Every node refuses a bad argument, so the silent one has not applied such a write either.
    const isValidWrite = isWrite && result?.end !== "INVALID_ARGUMENT" && result?.end !== "N_VAL_VIOLATION";
    mayBeApplied ||= isValidWrite && result?.hasUnansweredAttempt === true;
    const isTakenBack = stamp !== null && hasRefusal(result, "clock") && stamps.refused(target, stamp);
    const hasBetterStamp = isTakenBack || hasRefusal(result, "stale");
    if (!hasBetterStamp || result?.end !== "outOfReach" || attempt === maxAttempts || clock.now() >= deadlineMs()) {
      const error = toRingError(target, counts, result, timeoutMs());
      if (!mayBeApplied || error.code === "UNKNOWN_OUTCOME") throw error;
      const message = `${error.message}; some vnodes may have applied an earlier attempt`;
      throw new RingError("UNKNOWN_OUTCOME", message, error.replies, error.missing);
    }
    mayBeApplied ||= codeOf(target.op, result) === "UNKNOWN_OUTCOME";
  }
}

function hasRefusal(result: RingResult, reason: VnodeError): boolean {
  return result?.replies.some(({ body }) => body.kind === "error" && body.reason === reason) === true;
}

function answersOf<T>(
  { op, key }: Pick<RingCall, "op" | "key">,
  { partitions, replies }: NonNullable<RingResult>,
): VnodeAnswer<T>[] {
  return (op === "get" ? replies.toSorted(newestFirst) : replies).map((reply) => answerOf<T>(key, partitions, reply));
}

function answerOf<T>(
  key: RingTerm,
  partitions: number,
  { partition, node, fallback, body }: RingReply,
): VnodeAnswer<T> {
  const place = { partition: partitionId(partitions, partition), node, fallback };
  const stamp = stampOf(body);
  switch (body.kind) {
    case "ok":
      return { status: "ok", ...place };
    case "notFound":
      return { status: "notFound", ...place, key, ...(stamp && { stamp }) };
    case "error":
      return { status: "error", ...place, reason: body.reason };
    case "found":
      try {
        return {
          status: "found",
          ...place,
          key,
          value: decodeValue(body.value, formatTerm(key)) as T,
          stamp: body.stamp,
        };
      } catch {
        return { status: "error", ...place, reason: "damaged" };
      }
  }
}

// --------------------------------------------------------------------------------------------------------------- errors

const clockAdvice =
  "its timestamp is more than an hour ahead of a node's clock: check the clocks of this client, of the nodes, and of the key's last writer";

function toRingError<T>(target: RingCall, counts: QuorumCounts, result: RingResult, timeoutMs: number): RingError<T> {
  const what = `${target.op} of ${formatTerm(target.key)} in bucket ${formatTerm(target.bucket)}`;
  const isWrite = target.op === "put" || target.op === "delete";
  if (result === null) {
    const advice = isWrite ? "It may have been applied" : "Nothing was changed";
    return new RingError(
      isWrite ? "UNKNOWN_OUTCOME" : "TIMEOUT",
      `${what}: no node answered within ${timeoutMs} ms. ${advice}`,
    );
  }
  const { end, partitions, message } = result;
  const replies = answersOf<T>(target, result);
  const missing = result.missing.map((index) => partitionId(partitions, index));
  const code = codeOf(target.op, result);
  if (result.noSpace === true) return new RingError("NO_SPACE", `${what}: ${message}`);
  if (end === "N_VAL_VIOLATION" || end === "INVALID_ARGUMENT" || end === "UNAVAILABLE" || end === "FORBIDDEN")
    return new RingError(end, `${what}: ${message}`, replies, missing);
  if (end === "failed") return new RingError(code, `${what}: the request failed: ${message}`, replies, missing);
  const valid = replies.filter(({ status }) => status !== "error").length;
  const primaries = replies.filter(({ status, fallback }) => status !== "error" && !fallback).length;
  const lacksPrimaries = primaries < counts.primaries || message === "";
  const errors = replies.flatMap((one) =>
    one.status === "error" ? [`partition ${one.partition} on ${one.node}: ${one.reason}`] : [],
  );
  const parts = [
    `${what}: ${valid} of ${counts.required} replies${end === "timeout" ? ` within ${timeoutMs} ms` : ""}`,
    ...(valid >= counts.required && lacksPrimaries ? [`${counts.primaries} had to be of primaries`] : []),
    ...(message === "" ? [] : [message]),
    ...new Set(
      result.replies.flatMap((one) =>
        one.incomplete === true ? `${one.node} is being refilled, and does not count` : [],
      ),
    ),
    ...(missing.length > 0 ? [`no reply from partition ${missing.join(", ")}`] : []),
    ...errors,
    ...(hasRefusal(result, "clock") ? [clockAdvice] : []),
    ...(code === "UNKNOWN_OUTCOME" ? ["some vnodes may have applied it"] : []),
  ];
  return new RingError(code, parts.join("; "), replies, missing);
}

/** The vnode errors after which that vnode has definitely not applied the write. */
const definiteRefusals: ReadonlySet<string> = new Set([
  "stale",
  "clock",
  "offline",
  "partition",
  "tooLarge",
  "malformed",
]);

function codeOf(op: RingOp, { end, replies, missing }: NonNullable<RingResult>): ErrorCode {
  if (op === "get" || op === "ping") return end === "timeout" ? "TIMEOUT" : "UNAVAILABLE";
  const isRefused =
    missing.length === 0 && replies.every(({ body }) => body.kind === "error" && definiteRefusals.has(body.reason));
  return isRefused && end !== "failed" ? "UNAVAILABLE" : "UNKNOWN_OUTCOME";
}

function formatTerm(term: RingTerm): string {
  return typeof term === "string" ? formatArgument(term) : term.atom;
}
