/** The bundler's one configuration. It builds a package's entries from the sources as one graph, with each module once. */
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, posix } from "node:path";
import { build } from "rolldown";
import { transformSync } from "rolldown/utils";
import { root } from "../manifest.mjs";
import { chunking, nameOf } from "./chunks.mjs";
import { preludes } from "./entries.mjs";
import { traceablePaths } from "./traceable-paths.mjs";

/**
 * Node.js scans the whole source of an imported CommonJS package for exports. So these packages are imported through a
 * short file that requires them. Unlike a call of `createRequire`, that file is also followed by users' bundlers.
 */
const wrapped = ["@nats-io/transport-node", "commander", "msgpackr/index-no-eval", "pino"];

/** @returns {import("rolldown").Plugin} */
function wrappers() {
  const written = new Set();
  return {
    name: "wrappers",
    resolveId(name) {
      if (!wrapped.includes(name)) return null;
      const fileName = `common/required/${name.replace("@", "").replaceAll("/", "-")}.cjs`;
      if (!written.has(name)) {
        written.add(name);
        const lines = Object.keys(createRequire(import.meta.url)(name)).map(
          (key) => `exports.${key} = loaded.${key};\n`,
        );
        this.emitFile({ type: "asset", fileName, source: `const loaded = require("${name}");\n${lines.join("")}` });
      }
      return { id: join(root, fileName), external: "relative" };
    },
  };
}

/**
 * Keeps the preludes out of the graph of ES modules, because the bundler would replace the `require` that one of them
 * examines. It also reorders imports, so a file that stands for an importer of a prelude begins with that import.
 * @returns {import("rolldown").Plugin}
 */
function preludesFirst() {
  const written = new Set();
  return {
    name: "preludes-first",
    resolveId(specifier, importer) {
      const file = join(importer ?? root, "..", specifier);
      const name = nameOf(file);
      if (!preludes.includes(name)) return null;
      if (!written.has(name)) {
        written.add(name);
        const { code } = transformSync(file, readFileSync(file, "utf8"));
        this.emitFile({ type: "asset", fileName: `${name}.js`, source: code });
      }
      return { id: join(root, `${name}.js`), external: "relative" };
    },
    banner({ facadeModuleId, moduleIds, fileName }) {
      const ids = facadeModuleId === null ? moduleIds : [facadeModuleId, ...moduleIds];
      const imported = ids.flatMap((id) => this.getModuleInfo(id)?.importedIds.map(nameOf) ?? []);
      return preludes
        .filter((name) => imported.includes(name))
        .map((name) => `import "./${posix.relative(posix.dirname(fileName), name)}.js";`)
        .join("\n");
    },
  };
}

const jsonParser = join(root, "node_modules/jsonc-parser");

/**
 * Builds the parser of JSON with comments into the package, with its licence. Node.js cannot load its ES modules, whose
 * imports have no extensions, and users' bundlers cannot follow the imports of its UMD modules.
 * @type {import("rolldown").Plugin}
 */
const builtInJsonParser = {
  name: "built-in-json-parser",
  resolveId(specifier, importer) {
    if (specifier === "jsonc-parser") return { id: join(jsonParser, "lib/esm/main.js"), moduleSideEffects: false };
    if (importer?.startsWith(jsonParser) !== true) return null;
    return { id: join(importer, "..", `${specifier}.js`), moduleSideEffects: false };
  },
  generateBundle() {
    const source = readFileSync(join(jsonParser, "LICENSE.md"), "utf8");
    this.emitFile({ type: "asset", fileName: "common/input/jsonc-parser.LICENSE", source });
  },
};

/**
 * Leaves packages, and the modules in `missing`, to be resolved at run time.
 * @type {(missing: readonly string[]) => import("rolldown").Plugin}
 */
const externals = (missing) => ({
  name: "externals",
  resolveId(specifier, importer) {
    if (importer === undefined) return null;
    if (/^[@\w]/.test(specifier)) return false;
    const isMissing = missing.length > 0 && missing.includes(nameOf(join(importer, "..", specifier)));
    return isMissing ? { id: specifier.replace(/\.ts$/, ".js"), external: true } : null;
  },
});

/**
 * As a string, JSON is smaller than an indented object, and parses faster.
 * @type {import("rolldown").Plugin}
 */
const jsonAsText = {
  name: "json-as-text",
  load(id) {
    if (!id.endsWith(".json")) return null;
    const text = JSON.stringify(JSON.parse(readFileSync(id, "utf8")));
    const template = text.replaceAll(/[\\`$]/g, "\\$&");
    return { code: `export default JSON.parse(\`${template}\`);`, moduleType: "js" };
  },
};

/**
 * @typedef {object} Package
 * @property {string} dir receives the ES modules, and the CommonJS modules in cjs/.
 * @property {readonly string[]} entries are built in both formats.
 * @property {readonly string[]} moduleEntries are built only as ES modules.
 * @property {readonly string[]} [missing] are modules that the package does without.
 * @property {Record<string, string>} [define] has the values of global constants, as code.
 */

/** @type {(format: "esm" | "cjs", options: Package) => Promise<unknown>} */
function bundleAs(format, { dir, entries, missing = [], define = {} }) {
  const chunks = chunking(entries);
  return build({
    cwd: root,
    input: Object.fromEntries(entries.map((name) => [name, join(root, `${name}.ts`)])),
    // Browsers load some of the ES modules, so the bundler's helpers must import nothing of Node.js.
    platform: format === "esm" ? "neutral" : "node",
    resolve: { conditionNames: ["quorate-source"] },
    transform: { target: "node20.19", define },
    preserveEntrySignatures: "allow-extension",
    // An inlined name of an optional package would make users' bundlers look for that package.
    optimization: { inlineConst: false },
    checks: { pluginTimings: false },
    plugins: [
      format === "esm" && [wrappers(), preludesFirst()],
      builtInJsonParser,
      externals(missing),
      jsonAsText,
      traceablePaths(format),
      chunks.plugin,
    ],
    output: {
      ...chunks.output,
      format,
      dir,
      exports: "named",
      // Annotations are for users' bundlers, which take the ES modules.
      comments: { jsdoc: false, annotation: format === "esm" },
      // Only escapes are wanted: one character beyond Latin-1 makes V8 hold a whole file with two bytes for each.
      minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
      minifyInternalExports: true,
      keepNames: true,
      // V8 checks each use of a top-level `const` for whether it is initialized.
      topLevelVar: true,
      // Jest has no import().
      dynamicImportInCjs: false,
    },
  });
}

/**
 * Node.js itself never loads the CommonJS copy. It matches the condition `module-sync` and requires the ES modules, so
 * a program has one copy of the package. The copy is for loaders that cannot do that, such as Jest.
 * @param {Package} options
 */
export async function bundle(options) {
  const { dir, entries, moduleEntries } = options;
  await bundleAs("esm", { ...options, entries: [...entries, ...moduleEntries] });
  await bundleAs("cjs", { ...options, dir: join(dir, "cjs") });
  writeFileSync(join(dir, "cjs/package.json"), `${JSON.stringify({ type: "commonjs" })}\n`);
}
