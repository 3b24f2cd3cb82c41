/** What a peer knows, as it tells a person who asks. Source: riak_ensemble `get_info`, `tree_info`. */
import type { PeerId } from "../identifiers.ts";
import type { Views } from "./fact.ts";

/** A top-level state of the peer's statechart. */
export type PeerStateName =
  | "setup"
  | "probe"
  | "pending"
  | "election"
  | "prepare"
  | "prelead"
  | "prefollow"
  | "following"
  | "leading"
  | "repair"
  | "exchange"
  | "stopped";

/** The newest record of its ensemble's leader and members that a peer has accepted. */
export interface PeerFact {
  readonly epoch: number;
  /** Orders the facts of one epoch. */
  readonly seq: number;
  /** Empty before the first election. */
  readonly leader: PeerId | "";
  /** The members, newest view first. There are several views during a change. */
  readonly views: Views;
  /** The views of a change that is proposed, and has not begun. Otherwise the list is empty. */
  readonly pending: Views;
}
