/**
 * Handles permissions that the NATS server denies to this client. The server reports a denial without naming a call, so the pending calls that need
 * the permission fail. New calls then fail at once for a short time. After that they are sent again, because the permissions may have changed.
 */
import { QuorateError } from "#common/errors";
import { type Clock, overLimitAdvice, type Refusal } from "#protocol/ports";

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

  /** Returns a bus listener that fails the pending calls that need the denied permission. */
  listener(admin: Calls, others: readonly Calls[]): (refusal: Refusal) => void {
    return (refusal) => {
      const error = this.#errorOf(refusal);
      if (error !== null) for (const calls of refusal.kind === "admin" ? [admin] : others) calls.refused(error);
    };
  }

  /** Returns the error for a denial, or null if no call needs that permission. A denial that affects ordinary calls also starts the fail-fast period. */
  #errorOf({ operation, subject, kind, isOverLimit }: Refusal): QuorateError | null {
    if (isOverLimit === true)
      return this.#failFast(
        new QuorateError("FORBIDDEN", `this client may not subscribe to all its subjects: ${overLimitAdvice}`),
      );
    const error = new QuorateError(
      "FORBIDDEN",
      `the NATS server does not let this client ${operation} ${operation === "publish" ? "to" : "to the subject"} ${subject}: ` +
        "give its user that permission, or name the user that it has with --user, QUORATE_USER or the option user",
    );
    if (kind !== "discover" && kind !== "reply" && kind !== "client") return kind === "admin" ? error : null;
    return this.#failFast(error);
  }

  #failFast(error: QuorateError): QuorateError {
    this.#error = error;
    this.#untilMs = this.#clock.now() + failFastMs;
    return error;
  }

  /** Returns the error with which new calls must fail during the fail-fast period, and otherwise null. */
  refusal(): QuorateError | null {
    return this.#error !== null && this.#clock.now() < this.#untilMs ? this.#error : null;
  }
}
