/** The five stages of the gate, with their steps. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { git, node, npm, root, run } from "./commands.mjs";
import { replayFailedSeeds } from "./failed-seeds.mjs";
import { vitestStep } from "./vitest-step.mjs";

const vitest = ["node_modules/vitest/vitest.mjs", "run"];
const atFullLength = ["scripts/test-full.mjs"];
const seedCount = 250;
const worldCount = 100;

/** @type {(folder: string, suffix: string) => [file: string, text: string][]} */
const filesIn = (folder, suffix) =>
  readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(suffix))
    .toSorted()
    .map((name) => [join(folder, name), readFileSync(join(root, folder, name), "utf8")]);

/**
 * vitest loads a file before it filters its tests by tag, so naming the files saves loading hundreds of others.
 * @type {() => string[]}
 */
export const longFiles = () =>
  filesIn("test", ".test.ts")
    .filter(([, text]) => /\bdescribeLong\(|@module-tag long\b|tags: \["long"\]/.test(text))
    .map(([file]) => file);

/**
 * Each commit gets its own range of seeds, within the 1,000,000,000 that `quorate simulate --from` takes.
 * @type {(hash: string) => number}
 */
export const firstSeedOf = (hash) => 1 + (Number.parseInt(hash.slice(0, 8), 16) % (1e9 / seedCount)) * seedCount;

/** @returns {void} */
function runSeeds() {
  const first = String(firstSeedOf(git("rev-parse", "HEAD")));
  const args = ["simulate", "--from", first, "--seeds", String(seedCount), "--keep-going", "--no-shrink"];
  console.log(`npx quorate ${args.join(" ")}`);
  node(["dist/cli/main.js", ...args]);
}

/** @returns {void} */
function runWorlds() {
  const first = String(firstSeedOf(git("rev-parse", "HEAD")));
  node(["test/verification/availability/run.mjs", "--from", first, "--worlds", String(worldCount)]);
}

/**
 * TypeDoc fails on a broken link in a doc comment, and the committed pages must be what it writes.
 * @returns {void}
 */
function checkApiReference() {
  const readPages = () => JSON.stringify(filesIn("docs/reference/api", ".md"));
  const before = readPages();
  npm(["run", "docs:api"]);
  if (readPages() !== before) throw new Error("docs/reference/api was out of date, and is now rewritten: commit it");
}

/** @type {import("./runner.mjs").Stages} */
export const stages = {
  tests: {
    check: () => npm(["run", "check"]),
    "api-reference": checkApiReference,
    "generated-tests": () => npm(["run", "coverage:generate", "--", "--check"]),
    quick: vitestStep((report) => npm(["test", "--", ...report])),
    slow: vitestStep((report) => node([...vitest, "--project=slow*", ...report])),
  },
  long: {
    tagged: vitestStep((report) => node([...atFullLength, "--tagsFilter=long", ...longFiles(), ...report]), "long"),
    repeats: vitestStep((report) => node([...vitest, "--project=repeats*", ...report])),
    breaks: () => node(["test/verification/mutation/run.mjs", "--rules", ".*"]),
  },
  releases: {
    upgrades: vitestStep((report) => node(["test/releases/upgrade.mjs", ...report])),
    "same-work": () => node(["test/releases/same-work/run.mjs"]),
    previous: () => node(["test/releases/previous/run.mjs"]),
  },
  seeds: {
    "failed-seeds": () => replayFailedSeeds(),
    simulate: runSeeds,
    worlds: runWorlds,
    sweeps: vitestStep((report) => node([...vitest, "--project=sweeps*", ...report])),
  },
  platforms: {
    installs: vitestStep((report) => node([...atFullLength, "test/system/platforms", ...report])),
    "newest-node": () => run("bash", [".ci/newest-node"]),
  },
};
