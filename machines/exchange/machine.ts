/**
 * Exchange: compares the hash trees of two peers and fetches what is newer there. Source: riak_ensemble "Exchange state",
 * `riak_ensemble_exchange`; PROTOCOL R16, R20; docs/internals/decisions/0015.
 *
 *   a new leader (`sync`) reads a quorum of trusted peers that are in its epoch, one after the other
 *   a follower copies its leader
 *
 *   asking     may I read your data?
 *   verifying  this peer's own inner pages: what is compared must be right
 *   comparing  trees from the top down, a batch of pages at a time
 *   pulling    objects newer there are fetched, and stored durably, before the next pages
 *   deleting   a follower that is not trusted deletes what its leader does not have
 *
 * It is complete only when every newer leaf has got its object (PROTOCOL R16). `corrupted` says that this peer's own tree is
 * damaged. Types and changes are in the files beside.
 */
import { assign, setup } from "quorate-xstate";
import type { ReplyBody } from "#machines/protocol/messages";
import { handleReply, sendAll, type QuorumEnd } from "../protocol/consensus/quorum-messaging.ts";
import * as steps from "./steps.ts";
import type {
  DeleteParams,
  ExchangeAsk,
  ExchangeContext,
  ExchangeEvent,
  ExchangeInput,
  ReadParams,
  ExchangeReplyEvent,
  StoreParams,
} from "./types.ts";

interface ExchangeArgs {
  readonly context: ExchangeContext;
  readonly event: ExchangeEvent | QuorumEnd<ReplyBody>;
}

interface ExchangeEnqueue {
  (action: { readonly type: "ask"; readonly params: ExchangeAsk }): void;
  assign(change: Partial<ExchangeContext>): void;
  raise(event: QuorumEnd<ReplyBody>): void;
}

function askPeers({ input, req }: ExchangeContext, enqueue: ExchangeEnqueue): void {
  const { self, views, epoch, sync, joined } = input;
  const question = { type: "exchange", epoch, sync, joined } as const;
  const sent = sendAll<typeof question, ReplyBody>(question, { self, views, req: req + 1 });
  enqueue.assign({ round: sent.round, req: sent.round.req });
  enqueue({ type: "ask", params: { req: sent.round.req, to: sent.to, ask: sent.message } });
  if (sent.end !== null) enqueue.raise(sent.end);
}

function collectReply(context: ExchangeContext, event: ExchangeReplyEvent, enqueue: ExchangeEnqueue): void {
  if (context.round === null) return;
  const { round, end } = handleReply(context.round, event.req, event, steps.isRefusal(context, event));
  enqueue.assign({ round });
  if (end !== null) enqueue.raise(end);
}

/** A change by an event of the host or of a peer; the ends of rounds change nothing by themselves. */
const by =
  (change: (context: ExchangeContext, event: ExchangeEvent) => Partial<ExchangeContext>) =>
  ({ context, event }: ExchangeArgs): Partial<ExchangeContext> =>
    event.type === "quorumMet" || event.type === "timeout" ? {} : change(context, event);

const reply = (event: ExchangeArgs["event"]): ExchangeReplyEvent | null => (event.type === "reply" ? event : null);

const base = setup({
  types: {
    context: {} as ExchangeContext,
    events: {} as ExchangeEvent | QuorumEnd<ReplyBody>,
    input: {} as ExchangeInput,
  },
  delays: { exchangeTimeout: ({ context }: { context: ExchangeContext }) => context.input.timeoutMs },
  guards: {
    isAwaited: ({ context, event }: ExchangeArgs) => context.round !== null && reply(event)?.req === context.round.req,
    isPages: ({ context, event }: ExchangeArgs) => {
      const from = reply(event);
      if (from === null || !steps.isFromPartner(context, from)) return false;
      return steps.pagesIn(context, from.body) !== null;
    },
    isObjects: ({ context, event }: ExchangeArgs) => {
      const from = reply(event);
      return from !== null && steps.isFromPartner(context, from) && steps.isObjects(from.body);
    },
    isWithoutSome: ({ context, event }: ExchangeArgs) => {
      const from = reply(event);
      if (from === null || !steps.isFromPartner(context, from) || !steps.isObjects(from.body)) return false;
      const { objects, missing } = from.body;
      return objects.length === 0 || missing.some((key) => context.wanted.includes(key));
    },
    isRefused: ({ context, event }: ExchangeArgs) => {
      const from = reply(event);
      return from !== null && steps.isFromPartner(context, from);
    },
    hasPeers: ({ context }: { context: ExchangeContext }) => context.peers.length > 0,
    hasSurplus: ({ context }: { context: ExchangeContext }) => context.surplus.length > 0,
    hasSurplusBatch: ({ context }: { context: ExchangeContext }) => context.surplus.length >= context.input.pages,
    isStillWanting: ({ context }: { context: ExchangeContext }) => context.wanted.length > 0,
    hasOpenPages: ({ context }: { context: ExchangeContext }) => context.comparison.open.length > 0,
  },
  actions: {
    // effects: carried out by the host
    ask: (_: unknown, _params: ExchangeAsk) => {},
    verifyUpper: () => {},
    readPages: (_: unknown, _params: ReadParams) => {},
    store: (_: unknown, _params: StoreParams) => {},
    deleteSurplus: (_: unknown, _params: DeleteParams) => {},
  },
});

/** These come second, so that their types know the effect `ask`. */
const exchangeSetup = base.extend({
  actions: {
    askPeers: base.enqueueActions(({ context, enqueue }) => {
      askPeers(context, enqueue);
    }),
    collectReply: base.enqueueActions(({ context, event, enqueue }) => {
      if (event.type === "reply") collectReply(context, event, enqueue);
    }),
    choosePeers: assign(({ context }) => steps.choosePeers(context)),
    nextReq: assign({ req: ({ context }) => context.req + 1 }),
    noteTimeout: assign({ reason: "no answer in time" }),
    noteReason: assign(by((_, event) => ("reason" in event ? { reason: event.reason } : {}))),
    noteRefusal: assign(
      by((context, event) => {
        const why = event.type === "reply" && event.body.kind === "nack" ? `: ${event.body.reason}` : "";
        return { reason: `${context.peers[0] ?? "a peer"} refused${why}` };
      }),
    ),
    noteNoQuorum: assign(({ context }) => ({
      reason: context.input.sync ? "no quorum of trusted members answered" : "the leader does not serve yet",
    })),
    noteMissing: assign(({ context }) => ({ reason: steps.missingReason(context) })),
    noteDeleted: assign(({ context }) => ({ deleted: context.deleted + context.surplus.length, surplus: [] })),
    beginPeer: assign(({ context }) => steps.beginPeer(context)),
    takeQuestion: assign(({ context }) => steps.takeQuestion(context)),
    notePages: assign(
      by((context, event) => (event.type === "reply" ? { remote: steps.pagesIn(context, event.body) } : {})),
    ),
    compare: assign(by(steps.compare)),
    noteStored: assign(by(steps.noteStored)),
    nextPeer: assign(({ context }) => steps.nextPeer(context)),
  },
});

const askForPages = {
  type: "ask",
  params: ({ context }: { context: ExchangeContext }): ExchangeAsk => ({
    req: context.req,
    to: context.peers.slice(0, 1),
    ask: {
      type: "tree",
      epoch: context.input.epoch,
      level: context.question?.level ?? 0,
      indices: context.question?.indices ?? [],
    },
  }),
} as const;

/** The host asks for as many of these keys as its transfer window allows. */
const askForObjects = {
  type: "ask",
  params: ({ context }: { context: ExchangeContext }): ExchangeAsk => ({
    req: context.req,
    to: context.peers.slice(0, 1),
    ask: { type: "fetch", epoch: context.input.epoch, keys: context.wanted },
  }),
} as const;

const readOwnPages = {
  type: "readPages",
  params: ({ context }: ExchangeArgs): ReadParams => ({ question: context.question ?? { level: 0, indices: [] } }),
} as const;

const storeObjects = {
  type: "store",
  params: ({ event }: ExchangeArgs): StoreParams => ({
    objects: event.type === "reply" && event.body.kind === "objects" ? event.body.objects : [],
  }),
} as const;

const timesOut = { exchangeTimeout: { target: "#exchange.failed", actions: ["noteTimeout"] } } as const;
const refusal = { guard: "isRefused", target: "#exchange.failed", actions: ["noteRefusal"] } as const;

export const exchangeMachine = exchangeSetup.createMachine({
  id: "exchange",
  context: ({ input }) => steps.initialContext(input),
  initial: "asking",
  on: {
    failed: { target: ".failed", actions: ["noteReason"] },
    corrupted: { target: ".corrupted", actions: ["noteReason"], meta: { kind: "fault" } },
  },
  states: {
    asking: {
      description: "may I read your data?",
      entry: ["askPeers"],
      after: { exchangeTimeout: { target: "failed", actions: ["noteNoQuorum"] } },
      on: {
        reply: [{ guard: "isAwaited", actions: ["collectReply"] }, { actions: [] }],
        quorumMet: { target: "verifying", actions: ["choosePeers"] },
        timeout: { target: "failed", actions: ["noteNoQuorum"] },
      },
    },
    /** Source: riak_ensemble `verify_upper`. */
    verifying: {
      description: "verifies its own inner pages",
      entry: ["verifyUpper"],
      after: timesOut,
      on: { upperVerified: { target: "choosing" } },
    },
    choosing: {
      always: [
        { guard: "hasPeers", target: "comparing", actions: ["beginPeer"] },
        { guard: "hasSurplus", target: "deleting" },
        { target: "complete" },
      ],
    },
    comparing: {
      description: "compares trees from the top down",
      initial: "questioning",
      states: {
        /** Waits for pages of the other tree. */
        questioning: {
          entry: ["takeQuestion", askForPages],
          after: timesOut,
          on: {
            reply: [{ guard: "isPages", target: "reading", actions: ["notePages"] }, refusal, { actions: [] }],
          },
        },
        /** Waits for the same pages of its own. */
        reading: {
          entry: [readOwnPages],
          after: timesOut,
          on: { pagesRead: { target: "turning", actions: ["compare"] } },
        },
        turning: {
          always: [
            { guard: "isStillWanting", target: "#exchange.pulling" },
            { guard: "hasSurplusBatch", target: "#exchange.deleting" },
            { guard: "hasOpenPages", target: "questioning" },
            { target: "#exchange.choosing", actions: ["nextPeer"] },
          ],
        },
      },
    },
    pulling: {
      description: "fetches what is newer there",
      initial: "fetching",
      states: {
        fetching: {
          entry: ["nextReq", askForObjects],
          after: timesOut,
          on: {
            reply: [
              { guard: "isWithoutSome", target: "#exchange.failed", actions: ["noteMissing"] },
              { guard: "isObjects", target: "storing", actions: [storeObjects] },
              refusal,
              { actions: [] },
            ],
          },
        },
        /** Waits until they are durable. */
        storing: {
          after: timesOut,
          on: { stored: { target: "judging", actions: ["noteStored"] } },
        },
        judging: {
          always: [{ guard: "isStillWanting", target: "fetching" }, { target: "#exchange.comparing.turning" }],
        },
      },
    },
    /** Waits until it is gone, durably. */
    deleting: {
      description: "deletes what its leader does not have",
      entry: [{ type: "deleteSurplus", params: ({ context }): DeleteParams => ({ surplus: context.surplus }) }],
      after: timesOut,
      on: {
        surplusDeleted: [
          { guard: "hasPeers", target: "comparing.turning", actions: ["noteDeleted"] },
          { target: "complete", actions: ["noteDeleted"] },
        ],
      },
    },
    complete: { type: "final" },
    failed: { type: "final" },
    corrupted: { type: "final" },
  },
});
