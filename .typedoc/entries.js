/** Takes the entry points from the package's exports, and names each module as a program imports it. */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { Converter, normalizePath } from "typedoc";

const root = resolve(import.meta.dirname, "..");
const manifest = JSON.parse(readFileSync(resolve(root, "package.json"), "utf8"));

/** Maps the source file of each entry to its import specifier. */
export const entries = new Map(
  Object.entries(manifest.exports)
    .filter(([, targets]) => targets["quorate-source"] !== undefined)
    .map(([path, targets]) => [normalizePath(resolve(root, targets["quorate-source"])), manifest.name + path.slice(1)]),
);

/** @param {import("typedoc").Application} application */
export function nameModules(application) {
  application.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, reflection) => {
    const file = context.getSymbolFromReflection(reflection)?.valueDeclaration?.fileName;
    reflection.name = entries.get(file) ?? reflection.name;
  });
}
