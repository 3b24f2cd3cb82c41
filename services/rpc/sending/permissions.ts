/**
 * MissingPermissions that this client lacks on the NATS server. The server reports them apart from any call, so calls that wait end when it does.
 * For a while after that calls are refused at once; then they are tried again, since permissions may have been changed.
 */
import { QuorateError } from "#machines/protocol/errors";
import type { Clock, Refusal } from "#machines/protocol/ports";

const failFastMs = 2000;

interface Calls {
  refused(error: QuorateError): void;
}

export class MissingPermissions {
  readonly #clock: Clock;
  #error: QuorateError | null = null;
  #untilMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Ends the calls that need the permission. */
  listener(admin: Calls, others: readonly Calls[]): (refusal: Refusal) => void {
    return (refusal) => {
      const error = this.#errorOf(refusal);
      if (error !== null) for (const calls of refusal.kind === "admin" ? [admin] : others) calls.refused(error);
    };
  }

  /** Null when no call needs it. */
  #errorOf({ operation, subject, kind }: Refusal): QuorateError | null {
    const error = new QuorateError(
      "FORBIDDEN",
      `the NATS server does not let this client ${operation} ${operation === "publish" ? "to" : "to the subject"} ${subject}: ` +
        "give its user that permission, or name the user that it has",
    );
    if (kind !== "discover" && kind !== "reply" && kind !== "client") return kind === "admin" ? error : null;
    this.#error = error;
    this.#untilMs = this.#clock.now() + failFastMs;
    return error;
  }

  /** Why nothing may be asked now. */
  refusal(): QuorateError | null {
    return this.#error !== null && this.#clock.now() < this.#untilMs ? this.#error : null;
  }
}
