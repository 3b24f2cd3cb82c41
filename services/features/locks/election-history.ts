/** The last changes of elections at one leader. An observer that asks from time to time gets those that it has missed. */
import type { ShownHolder } from "#machines/protocol/lock";

/** Of all elections of an ensemble together. */
const maxChanges = 1000;

export class ElectionHistory {
  readonly #epoch: number;
  readonly #changes: { readonly count: number; readonly key: string; readonly holder: ShownHolder | null }[] = [];
  #count = 0;

  constructor(epoch: number) {
    this.#epoch = epoch;
  }

  get cursor(): string {
    return `${this.#epoch}.${this.#count}`;
  }

  /** A quorum has stored who leads this election; null for nobody. */
  add(key: string, holder: ShownHolder | null): void {
    this.#count += 1;
    this.#changes.push({ count: this.#count, key, holder });
    if (this.#changes.length > maxChanges) this.#changes.shift();
  }

  /** Oldest first. The oldest ones are left out if all take more than `maxBytes`. */
  since(key: string, cursor: string, maxBytes: number): (ShownHolder | null)[] {
    const [epoch, count = 0] = cursor.split(".").map(Number);
    const after = epoch === this.#epoch ? count : 0;
    const missed = this.#changes.filter((one) => one.count > after && one.key === key).map(({ holder }) => holder);
    let bytes = 0;
    return missed.slice(missed.findLastIndex((one) => (bytes += JSON.stringify(one).length + 1) > maxBytes) + 1);
  }
}
