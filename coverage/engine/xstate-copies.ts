/** Finds the copies of XState in a process. A project whose version differs from Quorate's has a copy of its own. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { Actor, StateMachine } from "quorate-xstate";

const own = { Actor, StateMachine };

/**
 * Returns the prototypes of an XState class: that of Quorate's copy, and those of the copies that the working
 * directory, the main script, `file` and this package would import as `xstate`.
 */
export function prototypesOf(name: keyof typeof own, file?: string): object[] {
  const prototypes = new Set<object>([own[name].prototype]);
  for (const from of [join(process.cwd(), "package.json"), process.argv[1], file, import.meta.url]) {
    if (from === undefined) continue;
    try {
      // In Node.js, the ES module of XState wraps the CommonJS one, so `import` and `require` give the same classes.
      prototypes.add((createRequire(from)("xstate") as typeof own)[name].prototype);
    } catch {
      // No XState is installed there, or a version without this class.
    }
  }
  return [...prototypes];
}
