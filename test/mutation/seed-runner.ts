/** Bundles the simulator with a mutant or with probes, and runs seeds on a thread, which an endless loop cannot block. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { Worker } from "node:worker_threads";
import { build, type BuildOptions, type Plugin } from "esbuild";
import type { SeedFlags } from "#api/simulation-seed";
import { type Job, nameOf } from "./plugin.ts";
import type { SeedOutcome } from "./seed-worker.ts";
import { applyEdits } from "./sites.ts";

/** Each seed draws its own workloads and faults, as with `quorate simulate --nodes 3,3,5 --minutes 0.1`. */
export const seedFlags: SeedFlags = { nodes: [3, 3, 5], minutes: [0.1] };

/** Returns the CPU time of this process with its threads. */
export function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/** The paths in the source map are relative to the project. */
export async function bundle(
  edits: Job["edits"],
  entry = "test/mutation/seed-worker.ts",
  options: Pick<BuildOptions, "format" | "sourcemap" | "define"> = {},
): Promise<{ code: string; map: string }> {
  const plugin: Plugin = {
    name: "mutation",
    setup: (hooks) =>
      hooks.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const own = edits[nameOf(path)];
        return own && { contents: applyEdits(readFileSync(path, "utf8"), own), loader: "ts" };
      }),
  };
  const { outputFiles } = await build({
    entryPoints: [entry],
    outfile: "seeds.mjs",
    write: false,
    bundle: true,
    format: "esm",
    platform: "node",
    target: "node20",
    packages: "external",
    conditions: ["quorate-source"],
    sourcemap: "external",
    sourcesContent: false,
    treeShaking: false,
    banner: { js: "globalThis.quorateReached = [];" },
    logLevel: "silent",
    plugins: [plugin],
    ...options,
  });
  const textOf = (suffix: string): string => outputFiles.find(({ path }) => path.endsWith(suffix))?.text ?? "";
  return { code: textOf(".mjs"), map: textOf(".map") };
}

/** Puts a bundle where it finds the packages that it imports, for as long as `use` runs. */
export async function withFile<T>(code: string, use: (path: string) => Promise<T>): Promise<T> {
  const path = resolve(`node_modules/.cache/quorate-seeds-${randomUUID()}.mjs`);
  mkdirSync("node_modules/.cache", { recursive: true });
  writeFileSync(path, code);
  return use(path).finally(() => rmSync(path));
}

/** Runs one seed. @returns undefined if `cpuSeconds` passes `until` first. No other seed may follow then. */
export type RunSeed = (seed: number, until?: number) => Promise<SeedOutcome | undefined>;

export function withSeeds<T>(code: string, flags: SeedFlags, use: (run: RunSeed) => Promise<T>): Promise<T> {
  return withFile(code, async (path) => {
    const resourceLimits = { maxOldGenerationSizeMb: 2048, maxYoungGenerationSizeMb: 96 };
    const worker = new Worker(path, { workerData: flags, resourceLimits, execArgv: [] });
    const crash = new Promise<string>((ended) => worker.on("error", (error) => ended(`throws ${String(error)}`)));
    const run: RunSeed = (seed, until = Infinity) => {
      let timer: NodeJS.Timeout | undefined;
      const crashed = crash.then((failure) => ({ seed, failure, traceHash: "", probes: [] }));
      worker.postMessage(seed);
      return Promise.race([
        crashed,
        once(worker, "message").then(
          ([outcome]) => outcome as SeedOutcome,
          () => crashed,
        ),
        new Promise<undefined>((ended) => (timer = setInterval(() => cpuSeconds() > until && ended(undefined), 100))),
      ]).finally(() => clearInterval(timer));
    };
    try {
      return await use(run);
    } finally {
      await worker.terminate();
    }
  });
}
