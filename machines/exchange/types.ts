/** What the exchange machine remembers, hears and asks for: plain data. */
import type { Ballot } from "#protocol/consensus/ballot";
import type { Joined, Views } from "#protocol/consensus/fact";
import type { EnsembleName, PeerId } from "#protocol/identifiers";
import type { ReplyBody } from "#protocol/messages";
import type { StoredObject } from "#protocol/consensus/object";
import type { Round } from "#protocol/consensus/quorum";
import type { TreeAnswer, Comparison, Question } from "./comparison.ts";

export interface ExchangeInput {
  readonly self: PeerId;
  readonly ensemble: EnsembleName;
  /** A quorum of these is read; for a follower's copy they are the leader alone. */
  readonly views: Views;
  /** Only answers of this very epoch count (PROTOCOL R20). */
  readonly epoch: number;
  readonly sync: boolean;
  readonly joined: readonly Joined[];
  /** A peer that is not trusted deletes old entries that the other does not have: docs/internals/decisions/0015. */
  readonly trusted: boolean;
  /** A new leader's own copied epoch (PROTOCOL R24). A follower's copy leaves it out. */
  readonly copiedEpoch?: number;
  /** The segments that are compared first, whatever their hashes: those with damaged objects, and an untrusted peer's segment of the reap floor. */
  readonly damaged: readonly number[];
  readonly timeoutMs: number;
  /** Most pages of the tree in one question. */
  readonly pages: number;
  /** Request ids come from the host's one counter. */
  readonly firstReq: number;
}

/** An entry of this peer's tree, by key and ballot. */
export interface ExchangeEntry {
  readonly key: string;
  readonly ballot: Ballot;
}

/** What a peer has reported when it agreed to be read. */
export interface ExchangeOffer {
  readonly copiedEpoch: number;
  readonly reapFloor: number;
}

export interface ExchangeContext {
  /** What it was started with. */
  readonly input: ExchangeInput;
  readonly round: Round<ReplyBody> | null;
  /** Peers still to be compared with; the first is being compared. */
  readonly peers: readonly PeerId[];
  /** The offers of `peers`, in the same order. */
  readonly offers: readonly ExchangeOffer[];
  /** The highest copied epoch among the input and the peers whose comparison has ended. */
  readonly base: number;
  readonly comparison: Comparison;
  readonly question: Question | null;
  /** The pages that the present question got, until the host has read its own. */
  readonly remote: TreeAnswer | null;
  /** Keys of the present pages that are newer there and not pulled yet. */
  readonly wanted: readonly string[];
  /** Obsolete entries that the leader does not have. */
  readonly surplus: readonly ExchangeEntry[];
  readonly req: number;
  readonly pulled: number;
  readonly deleted: number;
  /** Questions about the tree that were answered, and how many bytes of pages came with them. */
  readonly answers: number;
  readonly bytes: number;
  readonly reason: string;
}

export type ExchangeEvent =
  | {
      readonly type: "reply";
      readonly from: PeerId;
      readonly req: number;
      readonly epoch: number;
      readonly body: ReplyBody;
    }
  /** This peer's own inner pages verify, or not. */
  | { readonly type: "upperVerified" }
  | { readonly type: "corrupted"; readonly reason: string }
  /** The host's own pages for the present question. */
  | { readonly type: "pagesRead"; readonly answer: TreeAnswer }
  /** The host holds these objects durably now, or something newer. */
  | { readonly type: "stored"; readonly keys: readonly string[] }
  /** The surplus is gone, durably. */
  | { readonly type: "surplusDeleted" }
  | { readonly type: "failed"; readonly reason: string };

export type ExchangeReplyEvent = Extract<ExchangeEvent, { type: "reply" }>;

export interface ExchangeAsk {
  readonly req: number;
  readonly to: readonly PeerId[];
  readonly ask:
    | {
        readonly type: "exchange";
        readonly epoch: number;
        readonly sync: boolean;
        readonly joined: readonly Joined[];
      }
    | { readonly type: "tree"; readonly epoch: number; readonly level: number; readonly indices: readonly number[] }
    | { readonly type: "fetch"; readonly epoch: number; readonly keys: readonly string[] };
}

export interface ReadParams {
  readonly question: Question;
}
export interface StoreParams {
  readonly objects: readonly StoredObject[];
}
export interface DeleteParams {
  readonly surplus: readonly ExchangeEntry[];
}
