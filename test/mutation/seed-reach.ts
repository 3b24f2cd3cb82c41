/** Lists the blocks that no seed runs. V8's block coverage measures that, so the sources need no probes. */
import { Session } from "node:inspector/promises";
import { createRequire, SourceMap } from "node:module";
import { basename } from "node:path";
import type * as Seeds from "#api/simulation-seed";
import { bundle, seedFlags, withFile } from "./seed-runner.ts";

/** @returns a line for each file that has such blocks, with their lines in the source. */
export async function unreachedBlocks(files: readonly string[], seeds: number): Promise<string[]> {
  const { code, map } = await bundle({}, "api/simulation-seed.ts");
  const functions = await withFile(code, async (path) => {
    const session = new Session();
    session.connect();
    await session.post("Profiler.enable");
    await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
    // Vite would transform an imported module, which would move its offsets.
    const { runSeed } = createRequire(path)(path) as typeof Seeds;
    for (let seed = 1; seed <= seeds; seed += 1) await runSeed(seed, seedFlags);
    const { result } = await session.post("Profiler.takePreciseCoverage");
    session.disconnect();
    return result.find(({ url }) => url.endsWith(basename(path)))?.functions;
  });
  if (functions === undefined) throw new Error("V8 has reported no coverage of the simulator");
  const sourceMap = new SourceMap(JSON.parse(map));
  const lineStarts = [0, ...Array.from(code.matchAll(/\n/g), ({ index }) => index + 1)];
  const placeOf = (offset: number): { file: string; line: number } => {
    const line = lineStarts.findLastIndex((start) => start <= offset);
    const entry = sourceMap.findEntry(line, offset - (lineStarts[line] ?? 0));
    return "originalSource" in entry
      ? { file: entry.originalSource, line: entry.originalLine + 1 }
      : { file: "", line };
  };
  const blocks = new Map(sourceMap.payload.sources.map((file) => [file, new Set<string>()]));
  const unreached = functions.flatMap(({ ranges }) => ranges).filter(({ count }) => count === 0);
  for (const { startOffset, endOffset } of unreached.sort((a, b) => a.startOffset - b.startOffset)) {
    // The block after a `return` begins with white space, and may have nothing else.
    const skipped = code.slice(startOffset, endOffset).search(/[^\s;}]/);
    if (skipped === -1) continue;
    const { file, line } = placeOf(startOffset + skipped);
    const last = placeOf(endOffset - 1).line;
    blocks.get(file)?.add(last > line ? `${line}-${last}` : `${line}`);
  }
  return files.flatMap((file) => {
    const lines = blocks.get(file) ?? new Set(["not loaded"]);
    return lines.size === 0 ? [] : `${file}: ${[...lines].join(", ")}`;
  });
}
