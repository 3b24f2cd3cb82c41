/** The messages of the ring, between clients and nodes and among nodes. */
import type { NodeName } from "../identifiers.ts";
import { compareStamps, type Stamp } from "./ring-stamp.ts";
import type { RingTerm } from "./ring-key.ts";

export const ringOps = ["get", "put", "delete", "ping"] as const;
export type RingOp = (typeof ringOps)[number];

/**
 * Turns a ping into a command of the application, whose argument is the request's `value`. A node of an earlier release
 * answers the ping, from which the client learns at once that no handler has run.
 */
export interface OwnCommand {
  readonly name: string;
  readonly requestId: string;
}

/**
 * The fields common to client requests and vnode commands. `stamp` is set only for writes, and `value` only for puts.
 */
interface RingRequestFields {
  readonly op: RingOp;
  readonly bucket: RingTerm;
  readonly key: RingTerm;
  readonly value: Uint8Array | null;
  readonly stamp: Stamp | null;
}

/**
 * A command from the node that coordinates a request to one vnode. Source: riak_core "Quorum Requests",
 * `handle_command`.
 */
export interface VnodeCommand extends RingRequestFields {
  readonly type: "vnodeCommand";
  readonly req: number;
  readonly partition: number;
  /** The number of replicas that a written key needs. Older versions do not send it. */
  readonly n?: number | undefined;
  /**
   * The version of the coordinator's ring. A vnode executes the command only in that version. Absent or 0 if any
   * version will do.
   */
  readonly version?: number | undefined;
}

export const vnodeErrors = [
  "stale",
  "clock",
  "damaged",
  "storage",
  "offline",
  "partition",
  "tooLarge",
  "malformed",
] as const;
/**
 * - `stale`: a write with a higher stamp is stored.
 * - `clock`: the stamp is too far ahead of the vnode's clock.
 * - `damaged`: the stored record fails its check.
 * - `storage`: the vnode's store has failed.
 * - `offline`: the node is down, and there is no fallback.
 * - `partition`: the node has no such partition.
 * - `tooLarge`: the value exceeds that node's limit.
 * - `malformed`: a write has no stamp, or a put has no value.
 */
export type VnodeError = (typeof vnodeErrors)[number];

/** Source: riak_core "Quorum Requests": `{ok, P}`, `{not_found, P, Key}`, `{found, P, {Key, Value}}`. */
export type VnodeBody =
  | { readonly kind: "ok" }
  /** If the key was deleted, `stamp` is the timestamp of the deletion. */
  | { readonly kind: "notFound"; readonly stamp: Stamp | null }
  | { readonly kind: "found"; readonly value: Uint8Array; readonly stamp: Stamp }
  /** If `reason` is `stale`, `stamp` is the stored timestamp. */
  | { readonly kind: "error"; readonly reason: VnodeError; readonly stamp: Stamp | null };

/** The stamp of the write that a reply to a read reports, or null if it reports none. */
export function stampOf(body: VnodeBody): Stamp | null {
  return body.kind === "found" || body.kind === "notFound" ? body.stamp : null;
}

/** A vnode's reply. `req` is the id of the command. */
export interface VnodeReply {
  readonly type: "vnodeReply";
  readonly req: number;
  readonly partition: number;
  readonly body: VnodeBody;
  /** The node may have lost writes that it had acknowledged, and has not got them back yet. */
  readonly incomplete?: boolean | undefined;
}

/**
 * A client's request to any node, which then coordinates it. A duplicate frame is harmless, because writes carry a
 * stamp.
 */
export interface RingRequest extends RingRequestFields {
  readonly type: "ringRequest";
  readonly id: number;
  /** The number of vnodes to send the command to. */
  readonly n: number;
  /** The number of valid replies that completes the request: R or W. */
  readonly required: number;
  /** How many of the required replies must come from primaries. */
  readonly primaries: number;
  readonly timeoutMs: number;
  readonly own?: OwnCommand | undefined;
}

export interface RingReply {
  readonly partition: number;
  readonly node: NodeName;
  readonly fallback: boolean;
  readonly body: VnodeBody;
  /** See `VnodeReply`. */
  readonly incomplete?: boolean | undefined;
}

export const ringEnds = [
  "met",
  "outOfReach",
  "timeout",
  "N_VAL_VIOLATION",
  "UNAVAILABLE",
  "INVALID_ARGUMENT",
  "failed",
  "FORBIDDEN",
] as const;
export type RingEnd = (typeof ringEnds)[number];

/**
 * The result of a ring request. A result too large for one frame is sent in several parts, whose `replies` form one
 * list.
 */
export interface RingResponse {
  readonly type: "ringResponse";
  readonly id: number;
  readonly end: RingEnd;
  /** The number of this part, from 1 to `parts`. */
  readonly part: number;
  readonly parts: number;
  /** The ring's partition count, which the client needs to convert a partition index to an id. */
  readonly partitions: number;
  /** The vnodes' replies, in order of arrival. */
  readonly replies: readonly RingReply[];
  /** The partitions that got the command but did not reply. */
  readonly missing: readonly number[];
  readonly message: string;
  /**
   * The coordinator is being removed, and will stop without answering its open requests. The client should use other
   * nodes.
   */
  readonly leaving?: boolean | undefined;
  /** Turns the end UNAVAILABLE into the code NO_SPACE, which earlier releases do not know. */
  readonly noSpace?: boolean | undefined;
}

/** Orders replies by their stamps, newest first. Replies without a stamp follow, and errors come last. */
export function newestFirst({ body: one }: RingReply, { body: other }: RingReply): number {
  const [a, b] = [stampOf(one), stampOf(other)];
  if (a !== null && b !== null) return compareStamps(b, a);
  return Number(a === null) - Number(b === null) || Number(one.kind === "error") - Number(other.kind === "error");
}
