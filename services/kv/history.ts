/** A leader's last changes, for watchers that have missed some. */
import type { KeyChange, MissedChange, WatchAnswer } from "#machines/protocol/watch";

export const mostChanges = 10_000;
const mostBytes = 4 * 1024 * 1024;
/** Of the changes in one answer. In Base64 they take a third more. */
const mostAnswerBytes = 128 * 1024;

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
    while (this.#changes.size > mostChanges || this.#bytes > mostBytes) {
      const oldest = this.#last - this.#changes.size + 1;
      this.#bytes -= bytesOf(this.#changes.get(oldest) as KeyChange);
      this.#changes.delete(oldest);
    }
  }

  /** The first changes after `since`; null if they are not here, or do not fit. @param show what the watcher sees of a change, if anything. */
  after(since: number, show: (change: KeyChange) => KeyChange | null): Pick<WatchAnswer, "missed" | "position"> | null {
    if (since < this.#last - this.#changes.size || since > this.#last) return null;
    const missed: MissedChange[] = [];
    let bytes = 0;
    for (let position = since + 1; position <= this.#last; position += 1) {
      const change = show(this.#changes.get(position) as KeyChange);
      if (change === null) continue;
      bytes += bytesOf(change);
      if (bytes > mostAnswerBytes) return missed.length === 0 ? null : { missed, position: position - 1 };
      missed.push({ ...change, value: change.value && Buffer.from(change.value).toString("base64") });
    }
    return { missed, position: this.#last };
  }
}
