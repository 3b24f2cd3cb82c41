/**
 * Makes dist/cjs from the compiled modules: each entry of the package as CommonJS, with its declarations.
 *
 * Node.js itself never loads this code. It matches the condition `module-sync` and requires the ES modules, so a program has one copy of the package.
 * The copy is for loaders that cannot do that, such as Jest, and its declarations are for TypeScript in a CommonJS project.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, posix, relative, sep } from "node:path";
import { build } from "vite";

const root = join(import.meta.dirname, "../..");
const dist = join(root, "dist");
const out = join(dist, "cjs");

/** Paths below dist/ without their extension, such as `api/client`. */
const entries = Object.values(JSON.parse(readFileSync(join(root, "package.json"), "utf8")).exports)
  .filter((entry) => entry.require !== undefined)
  .map((entry) => entry.default.slice("./dist/".length, -".js".length));

/** Modules find workers and the page beside themselves, so `import.meta.url` keeps naming the ES module. All chunks are one folder below dist/cjs. */
const originalUrls = {
  name: "original-urls",
  transform(code, id) {
    if (!code.includes("import.meta.url")) return null;
    const path = JSON.stringify(`../../${relative(dist, id).split(sep).join("/")}`);
    const url = `require("node:url").pathToFileURL(require("node:path").join(__dirname, ${path})).href`;
    // In quotes, it is text for a generated file.
    return { code: code.replaceAll(/(?<!")import\.meta\.url/g, url), map: null };
  },
};

/** The bundler may load an entry's chunks in another order than its imports, so an entry that imports this module requires it in its first line. */
const textGlobals = "wiring/text-globals";
const introOf = ({ name, isEntry }) =>
  isEntry && readFileSync(join(dist, `${name}.js`), "utf8").includes(`import "./${textGlobals}.js"`)
    ? `require("./${textGlobals}.js");`
    : "";

await build({
  root,
  configFile: false,
  logLevel: "warn",
  publicDir: false,
  plugins: [originalUrls],
  build: {
    ssr: true,
    outDir: out,
    target: "node20",
    minify: false,
    rolldownOptions: {
      input: Object.fromEntries([...entries, `api/${textGlobals}`].map((entry) => [entry, join(dist, `${entry}.js`)])),
      preserveEntrySignatures: "strict",
      output: {
        format: "cjs",
        exports: "named",
        comments: { jsdoc: false },
        intro: introOf,
        entryFileNames: "[name].js",
        chunkFileNames: "chunks/[name].js",
        // Jest has no import().
        dynamicImportInCjs: false,
      },
    },
  },
});
writeFileSync(join(out, "package.json"), `${JSON.stringify({ type: "commonjs" })}\n`);

const copied = new Set();

/** Copies a declaration file and all that it imports. `#layer/…` becomes a relative path, because TypeScript's `node10` resolution knows no `imports`. */
function copyDeclarations(module) {
  if (copied.has(module)) return;
  copied.add(module);
  const folder = posix.dirname(module);
  const text = readFileSync(join(dist, `${module}.d.ts`), "utf8").replaceAll(
    /^((?!\s*(?:\/\*|\*|\/\/)).*?(?:\bfrom |\bimport\(?\s*))"([#.][^"]+)"/gm,
    (_, before, specifier) => {
      const target = specifier.startsWith("#")
        ? specifier.slice(1)
        : posix.join(folder, specifier.replace(/\.[jt]s$/, ""));
      copyDeclarations(target);
      return `${before}"./${posix.relative(folder, target)}.js"`;
    },
  );
  const path = join(out, `${module}.d.ts`);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

for (const entry of entries) copyDeclarations(entry);
