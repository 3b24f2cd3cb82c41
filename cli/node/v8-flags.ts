/**
 * What Node.js is told when it runs a node of ours. Measured: docs/evidence/performance.md.
 *
 * Young objects are given twice the usual room: a busy leader has some thousand requests in hand, and each collection copies what
 * belongs to them.
 *
 * V8 of Node.js 20 compiles functions for speed after a seventh of what it waits for: much of a node's code runs once a turn, and
 * would be slow for the first ten thousand turns. Later ones count calls, know no such option, and refuse to start with it.
 *
 * V8 gets fewer helper threads than there are processors, instead of four. So compiling does not take the processor from the node.
 */
export function flagsFor(version: string): string[] {
  const compiledSooner = version.startsWith("20.") ? ["--interrupt-budget=10000"] : [];
  return ["--max-semi-space-size=32", "--v8-pool-size=0", ...compiledSooner];
}

export const nodeFlags: readonly string[] = flagsFor(process.versions.node);
