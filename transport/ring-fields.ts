/** Fields and shapes of the ring's messages. A bucket or key that is an atom travels as a list of its one text. */
import {
  type OwnCommand,
  type OwnVnodeCommand,
  ringEnds,
  ringOps,
  type RingReply,
  type RingRequest,
  type RingResponse,
  type VnodeBody,
  type VnodeCommand,
  vnodeErrors,
  type VnodeReply,
} from "#protocol/ring/ring-messages";
import { maxPartitions } from "#protocol/ring/ring";
import type { Stamp } from "#protocol/ring/ring-stamp";
import { isAtomText, type RingTerm } from "#protocol/ring/ring-key";
import type { RingStatus, RingTransfer } from "#protocol/ring/ring-status";
import {
  type KeyVersion,
  maxTransferItems,
  pageEnds,
  type RingAnswer,
  type RingAsk,
  type RingEntry,
  type RingPage,
  type RingQuestion,
  type RingScan,
  ringSegments,
  type RingVerdict,
} from "#protocol/ring/ring-transfer";
import { hashBytes } from "#protocol/consensus/object";
import { isBytes } from "#common/realms";
import * as f from "./fields.ts";

const term: f.Field<RingTerm> = {
  encode: (value) => (typeof value === "string" ? value : [value.atom]),
  decode: (wire) => {
    if (f.isKey(wire)) return wire;
    if (Array.isArray(wire) && wire.length === 1 && isAtomText(wire[0])) return { atom: wire[0] };
    throw new f.Malformed("a bucket or a key");
  },
};

const partition: f.Field<number> = {
  encode: (value) => value,
  decode: (wire) => {
    const index = f.uint.decode(wire);
    if (index >= maxPartitions) throw new f.Malformed("a partition");
    return index;
  },
};

const within = (what: string, min: number, max: number): f.Field<number> =>
  f.judged(f.uint, (count) => (count < min || count > max ? what : null));
const replicas = within("a number of replicas", 1, maxPartitions);

const bytes: f.Field<Uint8Array> = {
  encode: (value) => value,
  decode: f.bytesIn,
};

const stamp = f.tuple<Stamp>({ ms: f.uint, count: f.uint, writer: f.name });
const stampOrNull: f.Field<Stamp | null> = {
  encode: (value) => (value === null ? null : stamp.encode(value)),
  decode: (wire) => (wire === null ? null : stamp.decode(wire)),
};
/** In an optional field, null stands for a sender that does not know the field, so "no write" travels as false. */
const stampOrFalse: f.Field<Stamp | null> = {
  encode: (value) => (value === null ? false : stamp.encode(value)),
  decode: (wire) => (wire === false ? null : stamp.decode(wire)),
};

type VnodeBodyOf<K> = Omit<Extract<VnodeBody, { kind: K }>, "kind">;

/** Bodies in the order of their numbers: never reorder, only append. */
const bodies = {
  ok: {},
  notFound: { stamp: stampOrNull },
  found: { value: bytes, stamp },
  error: { reason: f.oneOf(vnodeErrors), stamp: stampOrNull, detail: f.optional(f.explanation) },
  superseded: { stamp },
  result: { value: bytes, stamp: f.optional(stampOrFalse) },
} satisfies { readonly [K in VnodeBody["kind"]]: f.MessageFields<VnodeBodyOf<K>> };
const body = f.tagged<VnodeBody>("a vnode's reply", "kind", bodies);

const question = { op: f.oneOf(ringOps), bucket: term, key: term, value: f.value, stamp: stampOrNull };
const own = { name: f.key, requestId: f.key };
const reply = f.tuple<RingReply>({ partition, node: f.name, fallback: f.bool, body, incomplete: f.optional(f.bool) });

/** In the order of their numbers, after those of schema.ts. */
export const ringShapes = {
  vnodeCommand: {
    req: f.uint,
    partition,
    ...question,
    n: f.optional(replicas),
    version: f.optional(f.uint),
    own: f.optional(f.tuple<OwnVnodeCommand>({ ...own, fallback: f.bool, timeoutMs: f.ms })),
    mayLose: f.optional(f.bool),
  } satisfies f.MessageFields<VnodeCommand>,
  vnodeReply: { req: f.uint, partition, body, incomplete: f.optional(f.bool) } satisfies f.MessageFields<VnodeReply>,
  ringRequest: {
    id: f.uint,
    ...question,
    n: f.uint,
    required: f.uint,
    primaries: f.uint,
    timeoutMs: f.ms,
    own: f.optional(f.tuple<OwnCommand>(own)),
    mayLose: f.optional(f.bool),
    clusterId: f.optional(f.name),
  } satisfies f.MessageFields<Omit<RingRequest, "sendWithinMs">>,
  ringResponse: {
    id: f.uint,
    end: f.oneOf(ringEnds),
    part: f.uint,
    parts: f.uint,
    partitions: f.uint,
    replies: f.list(reply, maxPartitions),
    missing: f.list(partition, maxPartitions),
    message: f.explanation,
    leaving: f.optional(f.bool),
    noSpace: f.optional(f.bool),
    isOverQuota: f.optional(f.bool),
  } satisfies f.MessageFields<RingResponse>,
};

/** An upper bound for the length of an encoded bucket and key. */
const maxKeyTextBytes = 4096;
const keyText: f.Field<string> = {
  encode: (text) => Buffer.from(text, "latin1"),
  decode: (wire) => {
    if (!isBytes(wire) || wire.length > maxKeyTextBytes) throw new f.Malformed("a key of the ring");
    return Buffer.from(wire.buffer, wire.byteOffset, wire.length).toString("latin1");
  },
};
const versions = f.list(f.tuple<KeyVersion>({ key: keyText, stamp, n: replicas }), maxTransferItems);
const entries = f.list(f.tuple<RingEntry>({ key: keyText, stamp, n: replicas, value: f.value }), maxTransferItems);
const segment = within("a segment of the ring", 0, ringSegments);
const position = f.tuple({ partition: segment, key: keyText });
const span = f.tuple({ from: segment, to: segment, minN: replicas, sum: f.bytes(hashBytes) });
/** The limit of lists with one item for each node. */
const maxNodes = 65_536;

/** In the order of their numbers, which follow `storeFailed` in schema.ts. */
export const transferShapes = {
  ringAsk: {
    req: f.uint,
    ring: f.uint,
    body: f.tagged<RingQuestion>("a question about the ring", "kind", {
      status: { token: f.uint },
      compare: { spans: f.list(span, maxTransferItems) },
      offer: { versions },
      store: { entries },
      forget: { versions },
    }),
  } satisfies f.MessageFields<RingAsk>,
  ringAnswer: {
    req: f.uint,
    body: f.tagged<RingVerdict>("an answer about the ring", "kind", {
      status: { hasData: f.bool, hasServed: f.bool, hasMoved: f.bool },
      done: { indexes: f.list(f.uint, maxTransferItems) },
      refused: {},
    }),
  } satisfies f.MessageFields<RingAnswer>,
  ringScan: {
    id: f.uint,
    range: partition,
    after: keyText,
    keys: f.optional(f.tuple({ bucket: term, after: position })),
  } satisfies f.MessageFields<RingScan>,
  ringPage: {
    id: f.uint,
    end: f.oneOf(pageEnds),
    message: f.explanation,
    ring: f.uint,
    nodes: f.list(f.name, maxNodes),
    partitions: f.uint,
    entries,
    keys: f.optional(f.tuple({ upTo: position, releasedMsAgo: f.ms })),
  } satisfies f.MessageFields<RingPage>,
};

export const ringStatus = f.tuple<RingStatus>({
  state: f.name,
  keys: f.uint,
  tombstones: f.uint,
  toHandOff: f.uint,
  transfers: f.list(
    f.tuple<RingTransfer>({ to: f.name, state: f.name, total: f.uint, checked: f.uint, missed: f.optional(f.uint) }),
    maxNodes,
  ),
});
