/** Bundles a module with edited sources, for the planted bugs. */
import { readFileSync } from "node:fs";
import { build, type BuildOptions, type Plugin } from "esbuild";
import { type Job, nameOf } from "./plugin.ts";
import { applyEdits } from "./sites.ts";

export async function bundle(
  edits: Job["edits"],
  entry: string,
  options: Pick<BuildOptions, "format" | "sourcemap" | "define">,
): Promise<{ code: string }> {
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
    write: false,
    bundle: true,
    platform: "node",
    target: "node20",
    packages: "external",
    conditions: ["quorate-source"],
    treeShaking: false,
    logLevel: "silent",
    plugins: [plugin],
    ...options,
  });
  return { code: outputFiles[0]?.text ?? "" };
}
