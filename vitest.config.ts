import { availableParallelism } from "node:os";
import { type Alias, defaultServerConditions } from "vite";
import { defineConfig, type UserWorkspaceConfig } from "vitest/config";
import type { InlineConfig } from "vitest/node";
import { LongestFirst } from "./test/support/sequencer.ts";
import { isFull, shortRunFlags } from "./test/support/short-run.ts";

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
  "test/gates/deploy.test.ts",
  "test/procedures/**/*.test.ts",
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

/** Only `npm run test:release` runs these files. The short run changes members in procedures/nodes.test.ts, and shrinks in simulation/run.test.ts. */
const releaseOnly = isFull
  ? []
  : ["test/acceptance/five-nodes.test.ts", "test/acceptance/membership.test.ts", "test/planted/shrink.test.ts"];

/** These files need builds of the earlier releases, which `npm run test:upgrade` provides. */
const withReleases = process.env["QUORATE_RELEASES"] === undefined ? ["test/procedures/releases/**"] : [];

/** `npm run coverage:all`: the machines of every test file are counted. Otherwise nothing is loaded. */
const setupFiles = process.env["QUORATE_COVERAGE"] === undefined ? [] : ["test/support/record.ts"];

/** Projects do not extend the root, because an inherited `maxWorkers` would override `--maxWorkers`. */
function project(test: InlineConfig, alias: Alias[] = []): UserWorkspaceConfig {
  return {
    resolve: { conditions, alias },
    ssr: { resolve: { conditions } },
    test: {
      // These limits are only for tests that hang: machines can be slow.
      testTimeout: 600_000,
      hookTimeout: 600_000,
      execArgv: shortRunFlags,
      // With this variable Node.js parses all root certificates at each start, which triples its start-up time. No test needs them.
      env: { NODE_EXTRA_CA_CERTS: "" },
      restoreMocks: true,
      setupFiles,
      ...test,
    },
  };
}

export default defineConfig({
  resolve: { conditions },
  ssr: { resolve: { conditions } },
  test: {
    // Many tests wait for processes, which leaves a core to another worker.
    maxWorkers: availableParallelism() + 1,
    sequence: { sequencer: LongestFirst },
    reporters: ["default", "./test/support/skip-reporter.ts"],
    projects: [
      project({
        name: "unit",
        include: ["test/**/*.test.ts"],
        exclude: ["test/fixtures/**", ...heavy, ...measurements, ...releaseOnly, ...isolated],
        // Modules are loaded and compiled once for all files.
        isolate: false,
      }),
      // This is the other end of the range in "peerDependencies".
      project(
        { name: "oldest xstate", include: ["test/generated/**/*.test.ts", "test/services/liveness/liveness.test.ts"] },
        [{ find: /^xstate(?=$|\/)/, replacement: "xstate-oldest" }],
      ),
      project({
        name: "processes",
        include: heavy,
        exclude: ["test/fixtures/**", ...releaseOnly, ...withReleases, ...isolated],
        globalSetup: ["test/support/global-setup.ts"],
        isolate: false,
      }),
      project({ name: "isolated", include: isolated }),
    ],
  },
});
