/**
 * Returns the V8 flags of a node process. `npm run bench` measures their effect.
 *
 * The young generation is twice its default size, because a busy leader holds thousands of requests, and each scavenge copies their objects.
 *
 * On Node.js 20, a smaller interrupt budget makes V8 optimize functions sooner. Much of a node's code runs once per turn, and would stay
 * unoptimized for the first ten thousand turns. Later versions of Node.js refuse to start with this flag.
 *
 * V8 sizes its thread pool below the number of processors, instead of using four threads, so that compilation does not starve the node.
 */
export function flagsFor(version: string): string[] {
  const compiledSooner = version.startsWith("20.") ? ["--interrupt-budget=10000"] : [];
  return ["--max-semi-space-size=32", "--v8-pool-size=0", ...compiledSooner];
}

export const nodeFlags: readonly string[] = flagsFor(process.versions.node);
