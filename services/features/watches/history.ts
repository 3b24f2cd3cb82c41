/** A leader's recent changes, from which a watcher can fetch the ones that it has missed. */
import { invariant } from "#common/errors";
import { expiryIn, valueIn, withExpiry } from "#protocol/operations/expiry";
import type { Clock } from "#protocol/ports";
import type { KeyChange, MissedChange, WatchResponse } from "#protocol/operations/watch";

export const maxChanges = 10_000;
const maxBytes = 4 * 1024 * 1024;
/** The limit on the bytes of the changes in one response. Base64 adds a third to it. */
const maxResponseBytes = 128 * 1024;

function bytesOf({ key, value }: KeyChange): number {
  return 100 + 6 * key.length + (value?.length ?? 0);
}

interface Kept {
  readonly change: KeyChange;
  readonly atMs: number;
}

/** Takes the time that a change has spent in the history from the TTL of its value. */
function aged(change: KeyChange, ageMs: number): KeyChange {
  const expiry = expiryIn(change.value);
  if (change.value === null || expiry === null || expiry.ttlMs === 0) return change;
  const ttlMs = Math.max(1, Math.round(expiry.ttlMs - ageMs));
  return { ...change, value: withExpiry({ ...expiry, ttlMs }, valueIn(change.value)) };
}

export class History {
  /** The changes by position. The positions have no gaps. */
  readonly #changes = new Map<number, Kept>();
  readonly #clock: Pick<Clock, "now">;
  #last: number;
  #bytes = 0;

  /** @param position the position of the last change before this history begins. */
  constructor(position: number, clock: Pick<Clock, "now">) {
    this.#clock = clock;
    this.#last = position;
  }

  add(change: KeyChange): void {
    invariant(change.position === this.#last + 1, "the history has no gap, so a watcher that resumes misses nothing");
    // The value is copied, because it may be a small view that keeps a large frame in memory.
    const copy = { ...change, value: change.value && new Uint8Array(change.value) };
    this.#changes.set(change.position, { change: copy, atMs: this.#clock.now() });
    this.#last = change.position;
    this.#bytes += bytesOf(change);
    while (this.#changes.size > maxChanges || this.#bytes > maxBytes) {
      const oldest = this.#last - this.#changes.size + 1;
      this.#bytes -= bytesOf((this.#changes.get(oldest) as Kept).change);
      this.#changes.delete(oldest);
    }
  }

  /**
   * Returns the first changes after the position `since`; null if the history no longer has them, or the first one is too large.
   * @param show applies the watcher's filter to a change.
   */
  after(
    since: number,
    show: (change: KeyChange) => KeyChange | null,
    maxReplyBytes = 0,
  ): Pick<WatchResponse, "missed" | "position"> | null {
    if (since < this.#last - this.#changes.size || since > this.#last) return null;
    const first = firstOf(this.#filtered(since, show), maxReplyBytes);
    return first && { missed: first.missed, position: (first.next ?? this.#last + 1) - 1 };
  }

  *#filtered(since: number, show: (change: KeyChange) => KeyChange | null): Generator<KeyChange> {
    for (let position = since + 1; position <= this.#last; position += 1) {
      const kept = this.#changes.get(position) as Kept;
      const change = show(kept.change);
      if (change !== null) yield aged(change, this.#clock.now() - kept.atMs);
    }
  }
}

/**
 * Returns as many changes as fit into a response, and the position of the next one; null if the first one does not fit.
 * @param maxReplyBytes the size limit for a value that is alone in the response.
 */
export function firstOf(
  changes: Iterable<KeyChange>,
  maxReplyBytes: number,
): { readonly missed: MissedChange[]; readonly next?: number } | null {
  const missed: MissedChange[] = [];
  let bytes = 0;
  for (const change of changes) {
    bytes += bytesOf(change);
    const fitsAlone = missed.length === 0 && (change.value?.length ?? 0) <= maxReplyBytes;
    if (bytes > maxResponseBytes && !fitsAlone) return missed.length === 0 ? null : { missed, next: change.position };
    missed.push({ ...change, value: change.value && Buffer.from(change.value).toString("base64") });
  }
  return { missed };
}
