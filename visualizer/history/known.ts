/** A value that a pane shows is current, old or unknown, and the pane must take the three apart. `why` is a sentence. */
export type Known<T> =
  | { readonly kind: "current"; readonly value: T }
  | { readonly kind: "old"; readonly value: T; readonly why: string }
  /** `isFault` says that a question has failed, and not only that its answer cannot be had now. */
  | { readonly kind: "unknown"; readonly why: string; readonly isFault?: true };

export const current = <T>(value: T): Known<T> => ({ kind: "current", value });

/** @param when words that can follow "Not known", such as `without NATS` or `yet`. */
export const unknown = (when: string): Known<never> => ({ kind: "unknown", why: `Not known ${when}.` });

/** Returns the value, however old. A pane that uses this shows the `why` beside it. */
export const lastKnown = <T>(known: Known<T>): T | undefined => (known.kind === "unknown" ? undefined : known.value);
