/** The recent winners of users' elections at one leader. An observer that polls gets the changes that it has missed. */
import type { HolderInfo } from "#protocol/operations/lock";

/** The limit on the changes that are kept, for all elections of an ensemble together. */
const maxChanges = 1000;

export class ElectionHistory {
  readonly #epoch: number;
  readonly #changes: { readonly count: number; readonly key: string; readonly holder: HolderInfo | null }[] = [];
  #count = 0;

  constructor(epoch: number) {
    this.#epoch = epoch;
  }

  get cursor(): string {
    return `${this.#epoch}.${this.#count}`;
  }

  /** Records an election's new holder after a quorum has stored it. Null means that the election has none. */
  add(key: string, holder: HolderInfo | null): void {
    this.#count += 1;
    this.#changes.push({ count: this.#count, key, holder });
    if (this.#changes.length > maxChanges) this.#changes.shift();
  }

  /** Returns an election's changes after `cursor`, oldest first. If they exceed `maxBytes`, the oldest ones are left out. */
  since(key: string, cursor: string, maxBytes: number): (HolderInfo | null)[] {
    const [epoch, count = 0] = cursor.split(".").map(Number);
    const after = epoch === this.#epoch ? count : 0;
    const missed = this.#changes.filter((one) => one.count > after && one.key === key).map(({ holder }) => holder);
    let bytes = 0;
    return missed.slice(missed.findLastIndex((one) => (bytes += JSON.stringify(one).length + 1) > maxBytes) + 1);
  }
}
