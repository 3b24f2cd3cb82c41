/** A leader's last changes, for watchers that have missed some. */
import type { KeyChange, MissedChange, WatchAnswer } from "#machines/protocol/watch";

export const maxChanges = 10_000;
const maxBytes = 4 * 1024 * 1024;
/** Of the changes in one answer. In Base64 they take a third more. */
const maxAnswerBytes = 128 * 1024;

function bytesOf({ key, value }: KeyChange): number {
  return 100 + 6 * key.length + (value?.length ?? 0);
}

export class History {
  /** By position, without a gap. */
  readonly #changes = new Map<number, KeyChange>();
  #last: number;
  #bytes = 0;

  /** @param position of the last change before this history. */
  constructor(position: number) {
    this.#last = position;
  }

  add(change: KeyChange): void {
    // A copy: the value may be a small part of a large frame.
    this.#changes.set(change.position, { ...change, value: change.value && new Uint8Array(change.value) });
    this.#last = change.position;
    this.#bytes += bytesOf(change);
    while (this.#changes.size > maxChanges || this.#bytes > maxBytes) {
      const oldest = this.#last - this.#changes.size + 1;
      this.#bytes -= bytesOf(this.#changes.get(oldest) as KeyChange);
      this.#changes.delete(oldest);
    }
  }

  /** The first changes after `since`; null if they are not here, or do not fit. @param show what the watcher sees of a change, if anything. */
  after(
    since: number,
    show: (change: KeyChange) => KeyChange | null,
    maxReplyBytes = 0,
  ): Pick<WatchAnswer, "missed" | "position"> | null {
    if (since < this.#last - this.#changes.size || since > this.#last) return null;
    const first = firstOf(this.#shown(since, show), maxReplyBytes);
    return first && { missed: first.missed, position: (first.next ?? this.#last + 1) - 1 };
  }

  *#shown(since: number, show: (change: KeyChange) => KeyChange | null): Generator<KeyChange> {
    for (let position = since + 1; position <= this.#last; position += 1) {
      const change = show(this.#changes.get(position) as KeyChange);
      if (change !== null) yield change;
    }
  }
}

/**
 * As many changes as fit into an answer, and the position of the next one. Null if the first one does not fit.
 * @param maxReplyBytes the largest value that travels alone.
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
    if (bytes > maxAnswerBytes && !fitsAlone) return missed.length === 0 ? null : { missed, next: change.position };
    missed.push({ ...change, value: change.value && Buffer.from(change.value).toString("base64") });
  }
  return { missed };
}
