/** A violation that a checker has found. A run can have several. */
export interface Violation {
  /** The check that failed. */
  readonly judge:
    | "linearizability"
    | "serializability"
    | "bank"
    | "oneLeader"
    | "oneProposal"
    | "factsRise"
    | "promisesRise"
    | "ballots"
    | "durability"
    | "views"
    | "progress"
    | "service"
    | "health"
    | "convergence"
    | "load"
    | "queues"
    | "sessions"
    | "access"
    | "ring"
    | "ring-lost"
    | "ring-returned"
    | "ring-convergence"
    | "locks"
    | "counters"
    | "lists"
    | "watches"
    | "expiry"
    | "versions"
    | "placement"
    | "actors"
    | "gateway"
    | "operator"
    | "crash";
  readonly what: string;
  /** Virtual time, milliseconds. */
  readonly atMs: number;
}
