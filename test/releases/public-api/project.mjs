/** A user's project that has a built checkout of Quorate installed. Everything in it reaches the package through `exports` and `bin`. */
import { mkdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const compilerOptions = {
  target: "es2023",
  lib: ["es2023", "esnext.disposable"],
  module: "nodenext",
  types: ["node"],
  strict: true,
  exactOptionalPropertyTypes: true,
  skipLibCheck: true,
  noEmit: true,
};

/** Makes the project in the empty directory `dir`. Returns the names of the package's entries, and the path of its command. */
export function installInto(dir, checkout) {
  const root = realpathSync(checkout);
  const modules = join(dir, "node_modules");
  mkdirSync(modules, { recursive: true });
  symlinkSync(root, join(modules, "quorate"), "junction");
  for (const name of ["xstate", "@types"])
    symlinkSync(join(root, "node_modules", name), join(modules, name), "junction");
  writeFileSync(join(dir, "package.json"), JSON.stringify({ type: "module" }));
  writeFileSync(join(dir, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  const { exports, bin } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const entries = Object.keys(exports).filter((entry) => !entry.endsWith(".json"));
  return { dir, entries: entries.map((entry) => `quorate${entry.slice(1)}`), command: join(root, bin.quorate) };
}
