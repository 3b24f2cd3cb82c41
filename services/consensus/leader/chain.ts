/**
 * A _chain_ is the sequence of one key's writes that have a ballot but no quorum yet (PROTOCOL R2, decision 0043). Most
 * chains have one write. On a busy key, the leader evaluates further operations against the chain's last object, so
 * that they share round trips.
 *
 * Each write has its own round. Its quorum settles the earlier writes too, because it was computed from them, and a
 * member that has it refuses them (R18). The results are released in order, and only once their write is settled (R1).
 */
import { invariant } from "#common/errors";
import type { StoredObject } from "#protocol/consensus/object";
import type { InFlight } from "../../runtime/in-flight.ts";
import type { WriteObserver, WritePurpose } from "../feature-interfaces.ts";
import type { RoundResult } from "./quorum-rounds.ts";

/** The outcome of replicating one object. */
export type ReplicationResult = "quorum" | "unknown";
type Waiter = (end: ReplicationResult) => void;

export interface ChainPorts<Queue> extends Omit<WriteObserver, "respond"> {
  /** Maps each key to the seq of its oldest write without a quorum. The reap floor and the watch frontier stay below. */
  readonly unsettled: InFlight<string, number>;
  /** Starts a round for an object that the leader has stored. It ends in a later turn. @returns the round's id. */
  startRound(object: StoredObject, deadline: number, ended: (end: RoundResult) => void): number;
  cancelRound(req: number): void;
  /** Returns the deadline of a round for which no client waits. */
  resendDeadline(): number;
  /** Called when some of the writes have settled, which may have made room for further ones. */
  advanced(queue: Queue): void;
  /** Ends the chain's own claim to the head of the queue. */
  release(queue: Queue): void;
}

/** The fields of its key's queue (key-queues.ts) that a chain sets. */
export interface ChainQueue {
  chain: object | null;
  isRetained: boolean;
}

interface Link {
  readonly object: StoredObject;
  readonly purpose: WritePurpose;
  /** The write's own operation, and then those that have read its object. */
  readonly waiters: Waiter[];
  /** The id of the write's latest round. */
  req: number;
  isResolved: boolean;
}

export class Chain<Queue extends ChainQueue> {
  readonly #ports: ChainPorts<Queue>;
  readonly #queue: Queue;
  readonly #links: Link[] = [];
  /** Whether the last object is one on which other operations may build. The leader sets this for a plain write. */
  isOpen = false;
  /** Whether an operation has joined the first write. */
  isShared = false;
  /** The number of operations that wait for a write of this chain. */
  waiting = 0;

  constructor(ports: ChainPorts<Queue>, queue: Queue) {
    this.#ports = ports;
    this.#queue = queue;
  }

  /** Returns the object against which the next operation is evaluated. The key stays busy until the chain ends. */
  join(): StoredObject {
    invariant(this.isOpen, "R2: only an open chain is joined");
    if (!this.isShared) this.#queue.isRetained = true;
    this.isShared = true;
    return this.#last.object;
  }

  /** Replicates the key's next object. `then` is called once. */
  append(object: StoredObject, purpose: WritePurpose, isNewKey: boolean, deadline: number, then: Waiter): void {
    invariant(
      this.#links.length === 0 || object.ballot.seq > this.#last.object.ballot.seq,
      "R2, R18: the ballots of a chain rise, so the quorum of a write settles the earlier ones",
    );
    const link: Link = { object, purpose, waiters: [then], req: 0, isResolved: false };
    if (this.#links.push(link) === 1) this.#ports.unsettled.set(object.key, object.ballot.seq);
    else
      invariant(
        this.isShared && object.value !== null,
        "R2: a delete, or an operation that has not joined, runs alone",
      );
    this.waiting += 1;
    this.#ports.began(object, isNewKey);
    this.#send(link, deadline);
  }

  /** Calls `then` when the present last write has settled, or its round has failed. */
  afterLast(then: Waiter): void {
    this.#last.waiters.push(then);
    this.waiting += 1;
  }

  get lastObject(): StoredObject {
    return this.#last.object;
  }

  get #last(): Link {
    return this.#links.at(-1) as Link;
  }

  #send(link: Link, deadline: number): void {
    link.req = this.#ports.startRound(link.object, deadline, (end) => this.#roundEnded(link, end));
  }

  #roundEnded(link: Link, end: RoundResult): void {
    if (link.isResolved) return undefined;
    if (end === "quorum") return this.#resolveUpTo(link, "quorum");
    // A single write can be left unsettled, because the next read of its key sends it again.
    if (end === "stopped" || this.#links.length === 1) return this.#resolveUpTo(this.#last, "unknown");
    // That would hide the earlier writes of a longer chain from the watchers. So the chain stops growing, and goes on
    // until its last write has a quorum.
    this.isOpen = false;
    if (link === this.#last) this.#send(link, this.#ports.resendDeadline());
    return this.#notify(link, "unknown");
  }

  #resolveUpTo(last: Link, end: ReplicationResult): void {
    const ports = this.#ports;
    const { key } = last.object;
    while (!last.isResolved) {
      const link = this.#links.shift() as Link;
      const next = this.#links[0];
      link.isResolved = true;
      if (link !== last) ports.cancelRound(link.req);
      if (next === undefined) this.#queue.chain = null;
      if (end === "quorum") {
        if (next === undefined) ports.unsettled.delete(key);
        else ports.unsettled.set(key, next.object.ballot.seq);
        ports.reachedQuorum(link.object, link.purpose);
      } else ports.outcomeUnknown(key);
      this.#notify(link, end);
      if (next === undefined && this.isShared) ports.release(this.#queue);
    }
    if (this.#links.length > 0) ports.advanced(this.#queue);
  }

  #notify({ waiters }: Link, end: ReplicationResult): void {
    this.waiting -= waiters.length;
    for (const waiter of waiters.splice(0)) waiter(end);
  }
}
