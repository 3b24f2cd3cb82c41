/** An exchange of `a` with its leader `b`, or with both fellow members, down one path of the tree to one segment. */
import { defineModel } from "quorate/coverage";
import { exchangeMachine } from "#machines/exchange/machine";
import type { ExchangeContext, ExchangeInput } from "#machines/exchange/types";
import type { ReplyBody } from "#protocol/messages";
import { hashBytes, type LeafEntry, type StoredObject } from "#protocol/consensus/object";
import { treeHeight, type InnerPage, type SegmentPage } from "#protocol/consensus/tree";
import type { TreeAnswer } from "#machines/exchange/comparison";

interface At {
  readonly context: ExchangeContext;
}

const input: ExchangeInput = {
  self: "a",
  ensemble: "demo",
  views: [["b"]],
  epoch: 5,
  sync: false,
  joined: [],
  trusted: true,
  damaged: [],
  timeoutMs: 1000,
  pages: 2,
  firstReq: 10,
};

const hashOf = (byte: number): Uint8Array => new Uint8Array(hashBytes).fill(byte);
/** Its first child alone. */
const innerPage = (byte: number): InnerPage => new Uint8Array([0, 1, ...hashOf(byte)]);
const leaf = (key: string, seq: number, epoch = 1): LeafEntry => ({ key, ballot: { epoch, seq }, hash: hashOf(seq) });
const object = (key: string): StoredObject => ({ ...leaf(key, 3), value: null, version: "1.3" });
const segment = (index: number, entries: readonly LeafEntry[]): SegmentPage => ({ index, entries });

/** The pages of one side for the present question: inner ones that differ by `byte`, or segments. */
function pagesOf(
  { question }: ExchangeContext,
  byte: number,
  segmentAt: (index: number) => SegmentPage,
): TreeAnswer | null {
  if (question === null) return null;
  const { level, indices } = question;
  return level === treeHeight
    ? { kind: "segments", pages: indices.map(segmentAt) }
    : { kind: "inner", pages: indices.map(() => (byte === 0 ? new Uint8Array() : innerPage(byte))) };
}

/** An answer to the request that is awaited: of its first peer, unless said otherwise. */
const reply =
  (body: (context: ExchangeContext) => ReplyBody | undefined, from?: string, epoch = 5) =>
  ({ context }: At) => {
    const made = body(context);
    return made && { from: from ?? context.peers[0] ?? "b", req: context.req, epoch, body: made };
  };

const reapFloor = 2;
const exchanging = (): ReplyBody => ({ kind: "exchanging", reapFloor });
const nack = (): ReplyBody => ({ kind: "nack", reason: "epoch" });

/** Pages with two entries, which are newer than what is here. */
function pages(context: ExchangeContext): ReplyBody | undefined {
  const found = pagesOf(context, 9, (index) => segment(index, [leaf("k1", 3), leaf("k2", 3)]));
  if (found === null) return undefined;
  return found.kind === "inner" ? { kind: "pages", pages: found.pages } : { kind: "segments", pages: found.pages };
}

/** Pages that do not answer the question: of the inner tree where it asks for those, or where it asks for segments. */
const wrongPages =
  (asked: "inner" | "segments", body: ReplyBody) =>
  ({ question, wanted }: ExchangeContext): ReplyBody | undefined =>
    question !== null && wanted.length === 0 && (question.level === treeHeight) === (asked === "segments")
      ? body
      : undefined;

const objects =
  (keys: (wanted: readonly string[]) => readonly string[], trusted = true, isLost = false) =>
  ({ wanted }: ExchangeContext): ReplyBody => ({
    kind: "objects",
    trusted,
    objects: keys(wanted).map(object),
    missing: isLost ? wanted : [],
  });
const all = (keys: readonly string[]): readonly string[] => keys;
const first = (keys: readonly string[]): readonly string[] => keys.slice(0, 1);

const own = (byte: number, entries: readonly LeafEntry[]) => (at: At) => {
  const answer = pagesOf(at.context, byte, (index) => segment(index, entries));
  return answer === null ? undefined : { answer };
};

/** A segment of its own for one kind of exchange, so that each kind has a test with it. */
const ownSegment = (kind: "follower" | "untrusted" | "sync", entries: readonly LeafEntry[]) => (at: At) => {
  const { input: given, question } = at.context;
  const actual = given.sync ? "sync" : given.trusted ? "follower" : "untrusted";
  return actual === kind && question?.level === treeHeight ? own(7, entries)(at) : undefined;
};

/** Where there is no question: for states that take no answer. */
const unasked: TreeAnswer = { kind: "inner", pages: [] };

const anyReply = "`isRefused` holds for any reply of the partner";
const questioned = "`takeQuestion` sets the question on entry of `questioning`, and it stays until the next peer";

export const exchangeModel = defineModel(exchangeMachine, {
  name: "exchange",
  inputs: {
    follower: input,
    untrusted: { ...input, trusted: false },
    sync: { ...input, sync: true, views: [["a", "b", "c"]] },
    alone: { ...input, sync: true, views: [["a"]] },
  },
  events: {
    reply: {
      yesOfB: reply(exchanging, "b"),
      yesOfC: reply(exchanging, "c"),
      otherEpochOfB: reply(exchanging, "b", 4),
      noOfB: reply(nack, "b"),
      noOfC: reply(nack, "c"),
      pages: reply(pages),
      objects: reply(objects(all)),
      firstObject: reply(objects(first)),
      lostObject: reply(objects(() => [], true, true)),
      noObject: reply(objects(() => [])),
      partlyLost: reply(objects(first, true, true)),
      noPages: reply(wrongPages("inner", { kind: "pages", pages: [] })),
      tooManyPages: reply(wrongPages("inner", { kind: "pages", pages: [1, 2, 3].map(innerPage) })),
      segmentsTooEarly: reply(wrongPages("inner", { kind: "segments", pages: [segment(0, [])] })),
      pagesTooLate: reply(wrongPages("segments", { kind: "pages", pages: [innerPage(9)] })),
      noSegments: reply(wrongPages("segments", { kind: "segments", pages: [] })),
      otherSegment: reply(wrongPages("segments", { kind: "segments", pages: [segment(1, [])] })),
      objectsOfUntrusted: reply(objects(all, false)),
      late: ({ context }) => ({ ...reply(exchanging)({ context }), req: context.req - 1 }) as never,
      stranger: reply(exchanging, "z"),
      pagesOfWrongPartner: reply(pages, "z"),
      objectsOfWrongPartner: reply(objects(all), "z"),
      lostObjectOfWrongPartner: reply(
        objects(() => [], true, true),
        "z",
      ),
    },
    pagesRead: {
      same: ({ context }) => (context.remote === null ? undefined : { answer: context.remote }),
      nothing: (at) => own(0, [])(at) ?? { answer: unasked },
      older: own(7, [leaf("k1", 1)]),
      more: own(7, [leaf("k1", 3), leaf("k2", 3), leaf("k9", 1)]),
      muchMore: own(7, [leaf("k1", 3), leaf("k2", 3), leaf("k8", 1), leaf("k9", 1)]),
      // A follower gives up a newer write of an earlier epoch, and keeps one of its leader's. A new leader keeps both.
      newerInFollower: ownSegment("follower", [leaf("k1", 4), leaf("k2", 1, input.epoch)]),
      newerInLeader: ownSegment("sync", [leaf("k1", 4), leaf("k2", 1, input.epoch)]),
      aroundReapFloor: ownSegment("untrusted", [
        leaf("k1", 3),
        leaf("k2", 3),
        leaf("k8", reapFloor, input.epoch),
        leaf("k9", reapFloor + 1, input.epoch),
      ]),
    },
    stored: {
      all: ({ context }) => ({ keys: context.wanted }),
      first: ({ context }) => ({ keys: context.wanted.slice(0, 1) }),
    },
    corrupted: { ownPage: { reason: "test" } },
    failed: { host: { reason: "test" } },
  },
  internal: ["quorumMet", "timeout"],
  limits: { perConfiguration: 1500 },
  abstract: (context) => ({
    trusted: context.input.trusted,
    sync: context.input.sync,
    views: context.input.views,
    round: context.round === null ? null : { valid: context.round.valid, nacks: context.round.nacks },
    peers: context.peers,
    level: context.question?.level,
    open: context.comparison.open.length,
    wanted: context.wanted.length,
    surplus: context.surplus.length,
  }),
  // The other side's pages are in the event that brought them.
  observe: ({ input: given, remote, ...context }) => ({ ...given, ...context, remote: remote?.kind ?? null }),
  unreachable: {
    "condition asking|reply|0 [context.round !== null] = false": "the round opens on entry, and closes only on exit",
    "condition comparing.questioning|reply|1 [holds(context, event.body)] = false": anyReply,
    "condition pulling.fetching|reply|2 [holds(context, event.body)] = false": anyReply,
    "condition action on entry of comparing.questioning [context.question?.level is given] = false": questioned,
    "condition action on entry of comparing.questioning [context.question?.indices is given] = false": questioned,
    "condition action on entry of comparing.reading [context.question is given] = false": questioned,
    'condition action of pulling.fetching|reply|1 [event.body.kind === "objects"] = false':
      "the guard `isObjects` has checked the kind",
  },
});
