/** What the build and the gates derive from package.json. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

export const root = join(import.meta.dirname, "..");
export const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));

/** The folders whose code is published. */
export const productFolders = Object.keys(manifest.imports)
  .map((pattern) => pattern.slice("#".length, -"/*".length))
  .filter((folder) => folder !== "test");

/** The folders that are built. Nothing imports the benchmark, so the manifest does not name it. */
export const sourceFolders = [...productFolders, "bench"];
