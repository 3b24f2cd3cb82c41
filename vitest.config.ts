import { availableParallelism } from "node:os";
import { defaultServerConditions } from "vite";
import { defineConfig } from "vitest/config";
import { shortRunFlags } from "./test/support/short-run.ts";

/**
 * `#machines/...` and the like resolve to TypeScript sources, see "imports" in package.json. What packages offer as `module` is for bundlers: Node.js
 * cannot load it everywhere.
 */
const conditions = ["quorate-source", ...defaultServerConditions.filter((condition) => condition !== "module")];

/** Tests that start processes, servers or a browser. They wait more than they compute, so they run beside the others. */
const heavy = [
  "test/acceptance/**/*.test.ts",
  "test/bench/run.test.ts",
  "test/cli/**/*.test.ts",
  "test/docs/**/*.test.ts",
  "test/processes/**/*.test.ts",
  "test/visualizer/**/*.test.ts",
];

/** Tests that replace a module or a global provider, or watch every actor of their process. */
const isolated = [
  "test/services/node/restarts.test.ts",
  "test/coverage/recorder.test.ts",
  "test/cli/open-telemetry.test.ts",
];

/** Measurements (see docs/PLANTED.md), not checks: only when they are asked for. */
const measurements = process.env["PLANTED_RANDOM"] === undefined ? ["test/planted/random-seeds.test.ts"] : [];

/** `npm run coverage:all`: the machines of every test file are counted. Otherwise nothing is loaded. */
const setupFiles = process.env["QUORATE_COVERAGE"] === undefined ? [] : ["test/support/record.ts"];

export default defineConfig({
  resolve: { conditions },
  ssr: { resolve: { conditions } },
  test: {
    // Only for tests that hang: machines can be slow.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    // Many tests wait for processes, and leave theirs to another one.
    maxWorkers: availableParallelism() + 1,
    execArgv: shortRunFlags,
    restoreMocks: true,
    setupFiles,
    projects: [
      {
        extends: true,
        test: {
          name: "unit",
          include: ["test/**/*.test.ts"],
          exclude: ["test/fixtures/**", ...heavy, ...measurements, ...isolated],
          // Modules are loaded and compiled once for all files.
          isolate: false,
        },
      },
      // The other end of the range in "peerDependencies".
      {
        extends: true,
        resolve: { alias: [{ find: /^xstate(?=$|\/)/, replacement: "xstate-oldest" }] },
        test: {
          name: "oldest xstate",
          include: ["test/generated/**/*.test.ts", "test/services/liveness/liveness.test.ts"],
        },
      },
      {
        extends: true,
        test: {
          name: "processes",
          include: heavy,
          exclude: ["test/fixtures/**", ...isolated],
          isolate: false,
        },
      },
      { extends: true, test: { name: "isolated", include: isolated } },
    ],
  },
});
