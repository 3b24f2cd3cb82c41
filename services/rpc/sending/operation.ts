/** One call of a user, from the moment its arguments are checked to the moment its promise settles. */
import type { QuorateError } from "#machines/protocol/errors";
import type { NodeName } from "#machines/protocol/identifiers";
import type { ClientResponse } from "#machines/protocol/messages";
import type { Instant } from "../../runtime/instant.ts";
import type { Command } from "../command.ts";
import type { Deadline } from "../timeouts/deadlines.ts";
import type { KnownLeader, LeaderWaiter } from "../discovery/locator.ts";
import type { RequestObserver } from "./observers.ts";
import { isWriteOp } from "#machines/protocol/operations";

/** One request of an operation that went to a node. */
export interface RequestAttempt {
  readonly id: number;
  readonly operation: ClientOperation;
  readonly leader: KnownLeader;
  readonly frames: PublishedRequests;
  /** Its share of the byte window. */
  readonly bytes: number;
  /** It has its answer, or nobody waits for it any more. */
  ended: boolean;
}

/** What one publish carried, to know which requests an undelivered frame took with it. */
export interface PublishedRequests {
  readonly node: NodeName;
  readonly first: number;
  readonly count: number;
  /** A time before the publish. */
  readonly sentAt: Instant;
  readonly attempts: RequestAttempt[];
  /** Of them, without an answer. */
  openCount: number;
  /** Frames of it that are known to have reached nobody. */
  readonly lost: Set<number>;
}

/** Who sees an operation through. */
export interface OperationListener {
  found(operation: ClientOperation, leader: KnownLeader): void;
  noSuchEnsemble(operation: ClientOperation, error: QuorateError): void;
}

export class ClientOperation implements LeaderWaiter {
  readonly command: Command;
  readonly isWrite: boolean;
  deadlineMs: number;
  /** The caller gave no timeout, so the deadline moves when the client learns the nodes' setting. */
  hasDefaultTimeout = false;
  /** Settles the call: called once. */
  readonly onResponse: (response: ClientResponse, leader: KnownLeader) => void;
  readonly onError: (error: QuorateError) => void;
  readonly #listener: OperationListener;
  deadline: Deadline | undefined = undefined;
  /** The next thing to do before the deadline: look for a newer leader, or try again. */
  retryTimer: Deadline | undefined = undefined;
  /** Undefined while nobody watches. */
  observer: RequestObserver | undefined = undefined;
  /** Requests without an answer. A write has one at most; a read that was repeated may have several. */
  readonly open: RequestAttempt[] = [];
  /** It is in the list of operations to send. */
  queued = false;
  /** Times that it was refused, for the pauses in between. */
  refusals = 0;
  /** What the last refusal said. */
  lastRefusal = "";
  done = false;
  /** Takes the listener off the caller's signal. */
  removeAbortListener: (() => void) | undefined = undefined;

  constructor(
    listener: OperationListener,
    command: Command,
    deadlineMs: number,
    onResponse: ClientOperation["onResponse"],
    onError: ClientOperation["onError"],
  ) {
    this.#listener = listener;
    this.command = command;
    this.isWrite = isWriteOp(command.op);
    this.deadlineMs = deadlineMs;
    this.onResponse = onResponse;
    this.onError = onError;
  }

  found(leader: KnownLeader): void {
    this.#listener.found(this, leader);
  }

  noSuchEnsemble(error: QuorateError): void {
    this.#listener.noSuchEnsemble(this, error);
  }
}
