/** The history of client operations and their results, which the linearizability checker reads. */

export type OpKind = "get" | "put" | "create" | "update" | "delete" | "safeDelete" | "modify";

/**
 * - `ok`: success. A read found `found` at `version`, or a write gave the key `version`.
 * - `absent`: a read found nothing.
 * - `failed`: PRECONDITION_FAILED. The write had no effect, and shows that the key did not match at some point during
 *   the call.
 * - `never`: UNAVAILABLE and similar errors. The operation had no effect, and gives no information.
 * - `unknown`: UNKNOWN_OUTCOME, CANCELLED, or no response. A write may take effect at any time after its invocation,
 *   even after it returned, or never. Such a read gives no information.
 */
export type OperationOutcome = "ok" | "absent" | "failed" | "never" | "unknown";

/** One operation on one key. Written values are unique within a run, so a value identifies its write. */
export interface RecordedOperation {
  readonly id: number;
  readonly client: string;
  readonly key: string;
  readonly kind: OpKind;
  /** The value that a put, create, update or modify writes. Otherwise empty. */
  readonly value: string;
  /** The version that an update or safeDelete expects. Otherwise empty. */
  readonly expected: string;
  /**
   * Virtual time, or any counter, because only the order matters. An invocation and a return at the same time overlap.
   */
  readonly invokedAt: number;
  readonly returnedAt: number;
  readonly outcome: OperationOutcome;
  /** If `ok`: the value that was read, or that a modify replaced. Empty if there was none. */
  readonly found: string;
  /** If `ok`: the version that was read or assigned. Empty if the response had none, as for a delete. */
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

/**
 * Converts a version to a number that is higher for a later write of the key. It does not use the product's parser, so
 * that a bug there cannot mislead the checkers.
 */
export function rankOf(version: string): number {
  const [epoch = "", seq = ""] = version.split(".");
  // A restore raises the epoch to 29 bits, which leaves 24 bits of an exact integer to the seq.
  return Number.parseInt(epoch, 36) * 2 ** 24 + Number.parseInt(seq, 36);
}
