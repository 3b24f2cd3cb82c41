/** Picks the public declarations from those that the compiler has written into dist/. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { root } from "../manifest.mjs";

/**
 * Copies the declarations of `entries`, and all that they import, into `out`. `#layer/…` becomes a relative path,
 * because TypeScript's `node10` resolution knows no `imports`.
 * @type {(entries: readonly string[], out: string) => void}
 */
export function copyDeclarations(entries, out) {
  const modules = new Set(entries);
  for (const module of modules) {
    const folder = posix.dirname(module);
    const text = readFileSync(join(root, "dist", `${module}.d.ts`), "utf8").replaceAll(
      /^((?!\s*(?:\/\*|\*|\/\/)).*?(?:\bfrom |\bimport\(?\s*))"([#.][^"]+)"/gm,
      (_, before, specifier) => {
        const target = specifier.startsWith("#")
          ? specifier.slice(1)
          : posix.join(folder, specifier.replace(/\.[jt]s$/, ""));
        modules.add(target);
        return `${before}"./${posix.relative(folder, target)}.js"`;
      },
    );
    const path = join(out, `${module}.d.ts`);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
}
