/** What clients asked and were told, as the judge of linearizability reads it. */

export type OpKind = "get" | "put" | "create" | "update" | "delete" | "safeDelete" | "modify";

/**
 * - `ok`: done; a read found `value` at `version`, a write gave the key `version`.
 * - `absent`: a read found nothing.
 * - `failed`: PRECONDITION_FAILED. Never took effect, and says that the key was not as expected at some time in between.
 * - `never`: UNAVAILABLE and the like. Never took effect, says nothing.
 * - `unknown`: UNKNOWN_OUTCOME, CANCELLED, or never answered. May have taken effect at any time since it was invoked, also
 *   after it returned, or never. A read that ends so says nothing.
 */
export type OperationOutcome = "ok" | "absent" | "failed" | "never" | "unknown";

/** One operation on one key. Values are unique over the run, so that a value names its write. */
export interface RecordedOperation {
  readonly id: number;
  readonly client: string;
  readonly key: string;
  readonly kind: OpKind;
  /** What a put, create, update or modification writes; empty otherwise. */
  readonly value: string;
  /** What an update or safeDelete compares with; empty otherwise. */
  readonly expected: string;
  /** Virtual time or any counter: only the order counts. Invocations and returns at the same time overlap. */
  readonly invokedAt: number;
  readonly returnedAt: number;
  readonly outcome: OperationOutcome;
  /** Of an `ok`: what was read, or what a modification replaced; empty when there was nothing. */
  readonly found: string;
  /** Of an `ok`: the version read or given; empty when the answer held none (deletes). */
  readonly version: string;
}

export function describe(operation: RecordedOperation): string {
  const { client, kind, key, value, expected, outcome, found, version, invokedAt, returnedAt } = operation;
  const asked = [key, ...(expected === "" ? [] : [`if ${expected}`]), ...(value === "" ? [] : [value])].join(", ");
  const result =
    outcome === "ok" ? `ok ${[found, version].filter((part) => part !== "").join(" at ")}`.trimEnd() : outcome;
  const until = outcome === "unknown" ? "" : returnedAt.toFixed(3);
  return `[${invokedAt.toFixed(3)} .. ${until}] ${client} ${kind}(${asked}) -> ${result}`;
}
