import { createRequire } from "node:module";
import { defineConfig, type Plugin } from "vite";

/** The CommonJS packages that a node loads. */
const required = [
  "quorate-xstate",
  "pino",
  "commander",
  "level",
  "abstract-level",
  "memory-level",
  "@nats-io/transport-node",
  "msgpackr/index-no-eval",
];
const prefix = "\0required:";

/** Loads those packages with `require`. For an `import`, Node.js would first scan their source for exports, which took a fifth of the CPU time of a node's start. */
const requirePackages: Plugin = {
  name: "require-packages",
  enforce: "pre",
  resolveId: (id) => (required.includes(id) ? `${prefix}${id}` : null),
  load(id) {
    if (!id.startsWith(prefix)) return null;
    const name = id.slice(prefix.length);
    const exports = Object.keys(createRequire(import.meta.url)(name) as object).filter((key) => key !== "default");
    return [
      'import { createRequire } from "node:module";',
      `const loaded = createRequire(import.meta.url)(${JSON.stringify(name)});`,
      ...exports.map((key) => `export const ${key} = /* @__PURE__ */ Reflect.get(loaded, "${key}");`),
    ].join("\n");
  },
};

/**
 * Makes dist/cli/bundled-command.js of what was compiled, and dist/cli/bundled/ of what only some commands load. Packages are loaded from where they
 * are installed.
 */
export default defineConfig({
  root: `${import.meta.dirname}/../..`,
  logLevel: "warn",
  publicDir: false,
  plugins: [requirePackages],
  build: {
    ssr: "dist/cli/command.js",
    outDir: "dist/cli",
    emptyOutDir: false,
    target: "node20",
    minify: false,
    rolldownOptions: {
      // See cli/main.ts.
      external:
        /^\.\/(?:up\/up|inspect\/inspect|commands\/simulate|commands\/coverage|commands\/check|commands\/draw|commands\/actors)\.js$/,
      output: {
        entryFileNames: "bundled-command.js",
        chunkFileNames: "bundled/[name].js",
        // Each chunk and each comment adds to the start, so the modules that every command loads are one chunk.
        comments: false,
        codeSplitting: { groups: [{ name: "common", tags: ["$initial"], minShareCount: 2 }] },
      },
    },
  },
});
