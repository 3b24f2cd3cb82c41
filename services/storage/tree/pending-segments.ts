/** The changed segments of a tree that are not durable yet: the recent ones, over those that checkpoints are writing. */
import type { SegmentWrite } from "./pages.ts";

/** The contents of segments by index. Null stands for an empty segment. */
type Generation = Map<number, Buffer | null>;

export class PendingSegments {
  #recent: Generation = new Map();
  /** The generations that `take` has returned, newest first. */
  #taken: { readonly token: number; readonly segments: Generation }[] = [];
  #token = 0;

  get isEmpty(): boolean {
    return this.#recent.size === 0 && this.#taken.every(({ segments }) => segments.size === 0);
  }

  /** Returns undefined if the store has the segment's current content. */
  get(index: number): Buffer | null | undefined {
    let content = this.#recent.get(index);
    for (let at = 0; content === undefined && at < this.#taken.length; at += 1)
      content = this.#taken[at]?.segments.get(index);
    return content;
  }

  set(index: number, content: Buffer | null): void {
    this.#recent.set(index, content);
  }

  *indices(): Generator<number> {
    yield* this.#recent.keys();
    for (const { segments } of this.#taken) yield* segments.keys();
  }

  /** Returns the changes since the last call, in the order of their database keys. They serve reads until `release`. */
  take(): { readonly token: number; readonly writes: SegmentWrite[] } {
    const [token, segments] = [(this.#token += 1), this.#recent];
    if (segments.size === 0) return { token, writes: [] };
    this.#recent = new Map();
    this.#taken.unshift({ token, segments });
    const indices = Uint32Array.from(segments.keys()).sort();
    return { token, writes: Array.from(indices, (index) => ({ index, content: segments.get(index) ?? undefined })) };
  }

  /** Forgets the generation of `token`. @param settled called for each of its segments that has not changed again. */
  release(token: number, settled: (index: number, content: Buffer | null) => void): void {
    const at = this.#taken.findIndex((taken) => taken.token === token);
    if (at === -1) return;
    const [released] = this.#taken.splice(at, 1);
    const older = this.#taken.slice(at);
    released?.segments.forEach((content, index) => {
      for (const { segments } of older) segments.delete(index);
      if (this.get(index) === undefined) settled(index, content);
    });
  }
}
