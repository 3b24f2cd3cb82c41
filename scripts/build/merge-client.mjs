/**
 * Merges the compiled modules that `quorate/client` imports into three files, because Node.js takes longer to resolve and
 * link them one by one than to run them. Each merged module leaves a file that re-exports its names. So a program has
 * one copy of each class and of all module state, whichever entries it imports.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, posix, relative, sep } from "node:path";
import { build } from "vite";

const dist = join(import.meta.dirname, "../../dist");
const fileOf = (module) => join(dist, `${module}.js`);
/** A module's name is its path below dist/ without the extension, such as `api/client`. */
const moduleAt = (file) => relative(dist, file).split(sep).join("/").replace(/\.js$/, "");
const resolve = (specifier, importer) =>
  specifier.startsWith("#") ? specifier.slice(1) : posix.join(posix.dirname(importer), specifier.replace(/\.js$/, ""));

/** Returns these modules, and all that they import statically. */
function loadedBy(...entries) {
  const modules = new Set(entries);
  for (const module of modules) {
    const imports = readFileSync(fileOf(module), "utf8").matchAll(/^(?:import|export) (?:.* from )?"([#.].*)";$/gm);
    for (const [, specifier] of imports) modules.add(resolve(specifier, module));
  }
  return modules;
}

const apart = loadedBy(
  // These modules must run before any package is loaded.
  "api/wiring/text-globals",
  "api/wiring/bundled-require",
  // These entries run in browsers, or load nothing of the store.
  "api/inspector-browser",
  "api/record",
  "coverage/browser",
  "coverage/coverage",
);
// The bundler would change the order of the entry's imports.
apart.add("api/client");
const merged = new Set([...loadedBy("api/client")].filter((module) => !apart.has(module)));
/** The commands for statecharts share some modules with the client, and must not load the rest. */
const ofTools = loadedBy("cli/coverage/main", "cli/draw-main");
/** Only one file loads the NATS client, which the simulator and the adapters do not need. */
const needsNats = (module) => [...loadedBy(module)].some((one) => one.startsWith("transport/nats"));
const withNats = new Set([...merged].filter(needsNats));

/**
 * Node.js scans the whole source of an imported CommonJS package for exports. So these packages are imported through a
 * short file that requires them. Unlike a call of `createRequire`, that file is also followed by bundlers.
 */
const wrappers = { "msgpackr/index-no-eval": "./msgpackr.cjs", "@nats-io/transport-node": "./transport-node.cjs" };
mkdirSync(join(dist, "api/merged"), { recursive: true });
for (const [name, file] of Object.entries(wrappers)) {
  const lines = Object.keys(createRequire(import.meta.url)(name)).map((key) => `exports.${key} = loaded.${key};\n`);
  writeFileSync(join(dist, "api/merged", file), `const loaded = require("${name}");\n${lines.join("")}`);
}

const onlyMerged = {
  name: "only-merged",
  enforce: "pre",
  resolveId(specifier, importer) {
    if (importer === undefined || !/^[#.]/.test(specifier)) return null;
    const module = resolve(specifier, moduleAt(importer));
    return merged.has(module) ? fileOf(module) : { id: `#${module}`, external: true };
  },
};

await build({
  root: join(dist, ".."),
  configFile: false,
  logLevel: "warn",
  publicDir: false,
  plugins: [onlyMerged],
  build: {
    ssr: true,
    outDir: dist,
    emptyOutDir: false,
    target: "node20",
    minify: false,
    rolldownOptions: {
      input: Object.fromEntries([...merged].map((module) => [module, fileOf(module)])),
      preserveEntrySignatures: "strict",
      output: {
        entryFileNames: "[name].js",
        chunkFileNames: "api/merged/[name].js",
        paths: wrappers,
        comments: { jsdoc: false },
        minifyInternalExports: false,
        codeSplitting: {
          groups: [
            { name: "shared", test: (file) => ofTools.has(moduleAt(file)), priority: 2 },
            { name: "client", test: (file) => !withNats.has(moduleAt(file)), priority: 1 },
            { name: "nats" },
          ],
        },
      },
    },
  },
});
