/** `node test/verification/models/run.mjs --help` bundles main.ts and runs it, because Node.js 20 cannot load TypeScript. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { buildSync } from "esbuild";

// In this folder, the bundle finds the packages that it imports.
const outfile = join(import.meta.dirname, `../../../node_modules/.cache/quorate-models-${process.pid}.mjs`);
buildSync({
  entryPoints: [join(import.meta.dirname, "main.ts")],
  outfile,
  bundle: true,
  format: "esm",
  platform: "node",
  packages: "external",
  conditions: ["quorate-source"],
});
await import(pathToFileURL(outfile).href).finally(() => rmSync(outfile));
