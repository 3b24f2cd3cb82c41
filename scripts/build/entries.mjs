/** The modules that keep their paths and exports in dist/. A module's name is its path without the extension. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { manifest, root } from "../manifest.mjs";

/** @type {string[]} */
export const publicEntries = Object.values(manifest.exports).flatMap(
  (entry) => entry["quorate-source"]?.slice("./".length, -".ts".length) ?? [],
);

/** These modules must run before any package loads. */
export const preludes = ["api/wiring/text-globals", "api/wiring/bundled-require"];

/** The product starts these modules as processes or threads, through `distPath`. */
export const programs = [
  "api/thread/worker",
  "cli/main",
  "cli/simulate/worker",
  "cli/up/builtin-nats/main",
  "cli/up/nats-watchdog",
  "coverage/project/loader/compiler-thread",
  "visualizer/chart/layout-worker",
  "visualizer/workbench/machine-main",
];

/**
 * Tests and tools import these internal modules from dist/. Plain scripts do so through `#layer/…` too, as do the
 * reporters and the global setup of vitest.
 */
export const probed = [
  "api/wiring/node-wiring",
  "api/wiring/own-process",
  "cli/node/heap-growth",
  "cli/node/optimize-early",
  "cli/terminal/standard-output",
  "cli/up/debian-packages",
  "cli/up/nats-server",
  "cli/up/platform",
  "common/errors",
  "common/input/input-files",
  "common/nearest-name",
  "coverage/infer/infer-model",
  "coverage/check/plan-tests",
  "coverage/project/load",
  "coverage/project/watchdog",
  "services/features/locks/client/calls",
  "services/features/transactions/client/calls",
  "services/features/transactions/client/unhandled-rejections",
  "services/features/watches/client/watch",
  "services/node/open-stores",
  "services/ring/store/vnode-memory",
  "services/transfer/file-source",
  "services/transfer/staged-entries",
  "simulation/cluster",
  "simulation/network",
  "transport/codec",
  "visualizer/chart/definition",
  "visualizer/chart/drawings",
  "visualizer/released-charts/releases",
];

/**
 * Lists the modules of the benchmark, which starts its own by their paths, and of the statecharts, which the commands
 * can draw and check.
 * @param {readonly string[]} leftOut files and folders.
 */
export function modulesOfOpenFolders(leftOut) {
  return ["machines", "bench"]
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).map((name) => `${folder}/${name}`),
    )
    .map((file) => file.replaceAll("\\", "/"))
    .filter((file) => /(?<!\.d)\.ts$/.test(file) && !leftOut.some((path) => `${file}/`.startsWith(`${path}/`)))
    .map((file) => file.slice(0, -".ts".length))
    .toSorted((a, b) => (a < b ? -1 : 1));
}
