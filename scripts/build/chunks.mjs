/**
 * Decides which modules share a file. Node.js takes longer to resolve and link a small module than to run it, so the
 * modules that the same starts load become one chunk. A module's imports are loaded by at least its own
 * starts, and the layers have an order, so the chunks form no cycle.
 */
import { isAbsolute, relative } from "node:path";
import { root } from "../manifest.mjs";
import { preludes, programs, publicEntries } from "./entries.mjs";

/** These uses must start quickly. Each lists its starts. */
const quickUses = {
  launcher: ["cli/main"],
  client: ["api/client"],
  command: ["cli/command"],
  testing: ["api/testing"],
  node: ["api/client", "api/wiring/node-wiring"],
};

/** These uses share some modules with the quick ones, and must not load the rest. */
const lightUses = {
  browser: ["api/inspector-browser"],
  tools: [
    "coverage/coverage",
    "cli/coverage/main",
    "cli/draw-main",
    "api/record",
    "api/keyv",
    "api/express-session",
    "api/node-cron",
  ],
};

/** These entries may load the core of the client, but no more of NATS, a node or the command than they import. */
const besideClient = ["api/actors", "api/gateway", "api/inspector", "api/simulation"];

/** These modules run a program, must import the preludes first, or depend on their own path. */
const singles = new Set([
  ...preludes,
  ...programs,
  ...publicEntries,
  "cli/command",
  "cli/coverage/main",
  "cli/draw-main",
  "common/dist-path",
]);

/** The tools for statecharts know the frames of these modules by their file names: see blocked-calls.ts. */
const namedInStacks = /^coverage\/|^cli\/terminal\/standard-output$/;

/** @type {(name: string) => boolean} */
const hasOwnFile = (name) => singles.has(name) || namedInStacks.test(name) || name.startsWith("bench/");

/**
 * The built-in parser of JSON counts as a part of the layer that uses it.
 * @type {(id: string) => string}
 */
export const nameOf = (id) =>
  relative(root, id)
    .replaceAll("\\", "/")
    .replace("node_modules/jsonc-parser/lib/esm/", "common/input/jsonc-parser/")
    .replace(/\.\w+$/, "");

/**
 * Returns for each module the starts that import it statically. A start is an entry or the target of an `import()`.
 * @param {import("rolldown").PluginContext} graph
 */
function startsByModule(graph) {
  const ids = [...graph.getModuleIds()].filter((id) => isAbsolute(id)).toSorted();
  const modules = new Map(ids.map((id) => [id, graph.getModuleInfo(id)]));
  /** @type {Map<string, string[]>} */
  const starts = new Map(ids.map((id) => [id, []]));
  for (const [start, info] of modules) {
    const name = nameOf(start);
    if (!singles.has(name) && info?.dynamicImporters.length === 0) continue;
    const loaded = new Set([start]);
    for (const id of loaded) {
      starts.get(id)?.push(name);
      for (const imported of modules.get(id)?.importedIds ?? []) loaded.add(imported);
    }
  }
  return starts;
}

/**
 * Modules with the same key share a chunk.
 * @type {(name: string, starts: readonly string[]) => string}
 */
function keyOf(name, starts) {
  if (hasOwnFile(name)) return name;
  /** @type {(uses: Record<string, string[]>) => string[]} */
  const among = (uses) => Object.keys(uses).filter((use) => uses[use]?.some((start) => starts.includes(start)));
  const quick = among(quickUses);
  const light = among(lightUses);
  const [layer] = name.split("/");
  if (quick.length === 0) return [layer, ...starts].join();
  const isClientCore = quick.includes("client") && quick.includes("testing");
  if (light.length === 0)
    return [...quick, ...besideClient.filter((entry) => starts.includes(entry) || isClientCore)].join();
  // The tools know their own stack frames by the folder: see user-frames.ts.
  return [layer === "common" || layer === "cli" ? layer : "core", ...quick, ...light].join();
}

/**
 * Returns the name of each module's chunk. Names are short, because CommonJS repeats them at each use of an import.
 * @param {import("rolldown").PluginContext} graph
 */
function chunksByModule(graph) {
  /** @type {Map<string, string[]>} */
  const groups = new Map();
  for (const [id, starts] of startsByModule(graph)) {
    const key = keyOf(nameOf(id), starts);
    groups.set(key, [...(groups.get(key) ?? []), id]);
  }
  /** @type {Map<string, string>} */
  const chunks = new Map();
  for (const [index, ids] of [...groups.values()].entries())
    for (const id of ids) {
      const info = graph.getModuleInfo(id);
      // A start has a file anyway, so a chunk of it alone would be a second one.
      const isStart = info?.isEntry === true || info?.dynamicImporters.length !== 0;
      if (ids.length > 1 || !isStart) chunks.set(id, `c${index}`);
    }
  return chunks;
}

/**
 * A chunk lies beside its module with the most imports, and is named after it.
 * @param {import("rolldown").PreRenderedChunk} chunk
 * @param {readonly string[]} entries
 * @param {(id: string) => number} importsOf
 */
function fileOf({ moduleIds, facadeModuleId }, entries, importsOf) {
  const names = moduleIds
    .filter((id) => isAbsolute(id))
    .toSorted((a, b) => importsOf(a) - importsOf(b))
    .map(nameOf);
  const name = names.at(-1) ?? (facadeModuleId ? nameOf(facadeModuleId) : "common/bundler-runtime");
  if (names.length > 1) return `${name}.chunk.js`;
  // The file of an entry that other modules import only re-exports its names.
  return entries.includes(name) ? `${name.replace(/[^/]+$/, "shared-$&")}.js` : `${name}.js`;
}

/**
 * @param {readonly string[]} entries
 * @returns {{ plugin: import("rolldown").Plugin, output: import("rolldown").OutputOptions }}
 */
export function chunking(entries) {
  /** @type {Map<string, string>} */
  let chunkOf = new Map();
  /** @type {Map<string, number | undefined>} */
  const importCounts = new Map();
  return {
    plugin: {
      name: "chunking",
      buildEnd() {
        chunkOf = chunksByModule(this);
        for (const id of chunkOf.keys()) importCounts.set(id, this.getModuleInfo(id)?.importedIds.length);
      },
      generateBundle: (_, files) => refuseCycles(files),
    },
    output: {
      codeSplitting: { includeDependenciesRecursively: false, groups: [{ name: (id) => chunkOf.get(id) }] },
      chunkFileNames: (chunk) => fileOf(chunk, entries, (id) => importCounts.get(id) ?? 0),
    },
  };
}

/**
 * In a cycle, a module could run before one that it imports.
 * @param {import("rolldown").OutputBundle} files
 */
function refuseCycles(files) {
  const checked = new Set();
  /** @type {(name: string, importers: string[]) => void} */
  const visit = (name, importers) => {
    const path = [...importers, name];
    if (importers.includes(name)) throw new Error(`chunks import each other: ${path.join(" > ")}`);
    const file = files[name];
    if (checked.has(name) || file?.type !== "chunk") return;
    checked.add(name);
    for (const imported of file.imports) visit(imported, path);
  };
  for (const name of Object.keys(files)) visit(name, []);
}
