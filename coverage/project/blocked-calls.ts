/** Collects the blocked calls of a user's code, each with the line that made it. */
import { dirname, isAbsolute, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import type { OnBlocked } from "../side-effects/block.ts";
import { withSourcePositions } from "./loader/positions.ts";

const ownFolder = dirname(dirname(fileURLToPath(import.meta.url))) + sep;

/** Returns `file:line` of the innermost frame in the user's own files, or an empty string. */
function placeIn(stack: string): string {
  // The first frames are those of the block. Quorate's next frame has called the user's code.
  const frames = withSourcePositions(stack).split("\n").slice(3);
  for (const frame of frames) {
    // An instrumented copy of a function has no file. Its original makes the same call.
    if (frame.includes("eval at ")) break;
    const [, name = "", line] = /^\s*at (?:async )?(?:.*? \()?(.*):(\d+):\d+\)?$/.exec(frame) ?? [];
    const path = name.startsWith("file:") ? fileURLToPath(name) : name;
    if (path.startsWith(ownFolder) && !/(modules|block|source|background)\.[jt]s$/.test(path)) break;
    if (isAbsolute(path) && !path.includes("node_modules") && !path.startsWith(ownFolder))
      return `${relative(".", path)}:${line}`;
  }
  return "";
}

export class BlockedCalls {
  readonly #places = new Map<string, Set<string>>();
  readonly #stacks = new Set<string>();

  readonly add: OnBlocked = (name, stack) => {
    if (this.#stacks.has(stack)) return;
    this.#stacks.add(stack);
    this.#places.set(name, (this.#places.get(name) ?? new Set<string>()).add(placeIn(stack)));
  };

  /** One sentence for each function that was blocked. */
  get notices(): string[] {
    return [...this.#places].map(([name, places]) => {
      const list = [...places].filter((place) => place !== "").join(", ");
      return `blocked the side effect ${name}${list && ` (${list})`}: --allow-side-effects lets it run`;
    });
  }
}
