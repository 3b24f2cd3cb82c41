/** What crosses the bus for the ring: between clients and nodes, and between nodes. */
import type { NodeName } from "./identifiers.ts";
import type { Stamp } from "./ring-stamp.ts";
import type { RingTerm } from "./ring-key.ts";

export const ringOps = ["get", "put", "delete", "ping"] as const;
export type RingOp = (typeof ringOps)[number];

/** What a ring is asked, whoever asks. `stamp` is null but for writes, `value` but for puts. */
interface RingRequestFields {
  readonly op: RingOp;
  readonly bucket: RingTerm;
  readonly key: RingTerm;
  readonly value: Uint8Array | null;
  readonly stamp: Stamp | null;
}

/** From one node's request to a vnode of another. Source: riak_core "Quorum Requests", `handle_command`. */
export interface VnodeCommand extends RingRequestFields {
  readonly type: "vnodeCommand";
  readonly req: number;
  readonly partition: number;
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
 * `stale`: a write of a higher stamp is there. `clock`: the stamp is too far ahead of the vnode's clock. `damaged`: what is
 * stored fails its check. `offline`: the node is down and nobody stands in. `partition`: no such partition here. `tooLarge`: the
 * value is above that node's limit. `malformed`: a write without a stamp, or a put without a value.
 */
export type VnodeError = (typeof vnodeErrors)[number];

/** Source: riak_core "Quorum Requests": `{ok, P}`, `{not_found, P, Key}`, `{found, P, {Key, Value}}`; RING `{error, P, Reason}`. */
export type VnodeBody =
  | { readonly kind: "ok" }
  /** With the stamp of the deletion, when there was one. */
  | { readonly kind: "notFound"; readonly stamp: Stamp | null }
  | { readonly kind: "found"; readonly value: Uint8Array; readonly stamp: Stamp }
  /** With the stamp that is there, when that is why. */
  | { readonly kind: "error"; readonly reason: VnodeError; readonly stamp: Stamp | null };

/** The vnode echoes the request's id. */
export interface VnodeReply {
  readonly type: "vnodeReply";
  readonly req: number;
  readonly partition: number;
  readonly body: VnodeBody;
}

/** From a client to any node of the cluster, which runs the request. A repeated frame does no harm: writes are stamped. */
export interface RingRequest extends RingRequestFields {
  readonly type: "ringRequest";
  readonly id: number;
  /** How many vnodes are asked. */
  readonly n: number;
  /** How many valid replies end it: R or W. */
  readonly required: number;
  /** How many of them must come from primaries. */
  readonly primaries: number;
  readonly timeoutMs: number;
}

export interface RingReply {
  readonly partition: number;
  readonly node: NodeName;
  readonly fallback: boolean;
  readonly body: VnodeBody;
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

/** How a request ended. Long ones come in several parts, as a frame holds only so much; `replies` of all parts are one list. */
export interface RingResponse {
  readonly type: "ringResponse";
  readonly id: number;
  readonly end: RingEnd;
  /** From 1 to `parts`. */
  readonly part: number;
  readonly parts: number;
  /** In how many partitions the ring is cut: with it an index becomes an id. */
  readonly partitions: number;
  /** In order of arrival. */
  readonly replies: readonly RingReply[];
  /** Partitions that were asked and did not answer. */
  readonly missing: readonly number[];
  readonly message: string;
}
