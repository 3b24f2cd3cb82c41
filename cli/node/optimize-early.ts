/**
 * Makes V8 optimize functions sooner. Much of a node's code runs once per turn, and would stay unoptimized for the first ten thousand turns.
 * Only the V8 of Node.js 20 has this flag, and later ones print an error for it.
 */
import { setFlagsFromString } from "node:v8";

/** Call this when the node has started. Otherwise the optimizer would compete with the start, for code that runs only once. */
export function optimizeEarly(): void {
  if (process.versions.node.startsWith("20.")) setFlagsFromString("--interrupt-budget=10000");
}
