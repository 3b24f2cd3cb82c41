/** Collects the blocked calls of a user's code, each with the line that made it. */
import type { OnBlocked } from "../side-effects/block.ts";
import { framesIn } from "../engine/user-frames.ts";

/** Returns `file:line` of the innermost frame in the user's own files, or an empty string. */
function placeIn(stack: string): string {
  // The first frames are those of the block and of other wrappers. Quorate's next frame has called the user's code.
  for (const { path, isOwn, isCopy, place } of framesIn(stack).slice(2)) {
    // The original of an instrumented copy makes the same call.
    if (isCopy || (isOwn && !/(modules|block|source|background|standard-output)\.[jt]s$/.test(path))) break;
    if (place !== undefined) return place;
  }
  return "";
}

export class BlockedCalls {
  readonly #places = new Map<string, Set<string>>();
  readonly #stacks = new Set<string>();

  /** Whether a file has loaded only because its blocked calls had made-up results. */
  hasInertResults = false;

  readonly noteInert = (): void => {
    this.hasInertResults = true;
  };

  readonly add: OnBlocked = (name, stack) => {
    if (this.#stacks.has(stack)) return;
    this.#stacks.add(stack);
    this.#places.set(name, (this.#places.get(name) ?? new Set<string>()).add(placeIn(stack)));
  };

  /** One sentence for each function that was blocked. */
  get notices(): string[] {
    const lines = [...this.#places].map(([name, places]) => {
      const list = [...places].filter((place) => place !== "").join(", ");
      return `blocked the side effect ${name}${list && ` (${list})`}: --allow-side-effects lets it run`;
    });
    const warning = "warning: the file loads only if its blocked calls get inert results, so the chart may differ";
    return this.hasInertResults ? [...lines, warning] : lines;
  }
}
