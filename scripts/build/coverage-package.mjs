/**
 * Makes dist/quorate-coverage: a small package of what tests of statecharts need. It has no part of the store, so that
 * NATS and LevelDB are not installed.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { manifest as whole, root } from "../manifest.mjs";
import { bundle } from "./bundle.mjs";
import { copyDeclarations } from "./declarations.mjs";

const name = "quorate-coverage";
const out = join(root, "dist", name);
/** The entries that a written test imports. */
const required = ["coverage/coverage", "coverage/browser"];
const packages = ["@sveltejs/acorn-typescript", "acorn", "commander", "esbuild", "quorate-xstate", "xstate"];

await bundle({
  dir: out,
  entries: required,
  moduleEntries: ["cli/coverage/main", "api/record", "coverage/project/loader/compiler-thread"],
  // This module needs a cluster, and the command says so.
  missing: ["cli/charts/recording"],
  define: { QUORATE_SMALL_PACKAGE: JSON.stringify(name) },
});
copyDeclarations([...required, "api/record"], out);

const { version, license, engines, dependencies } = whole;
const entry = (file) => ({
  types: `./${file}.d.ts`,
  ...(required.includes(file) && { require: { "module-sync": `./${file}.js`, default: `./cjs/${file}.js` } }),
  default: `./${file}.js`,
});
const manifest = {
  name,
  version,
  description: "Generates tests for XState 5 statecharts",
  license,
  type: "module",
  engines,
  bin: { quorate: "./cli/coverage/main.js" },
  // Jest before version 28 ignores `exports`.
  main: "./cjs/coverage/coverage.js",
  types: "./coverage/coverage.d.ts",
  exports: {
    ".": entry("coverage/coverage"),
    "./browser": entry("coverage/browser"),
    "./record": entry("api/record"),
    "./package.json": "./package.json",
  },
  dependencies: Object.fromEntries(packages.map((one) => [one, dependencies[one]])),
  // A narrower range would make npm refuse a project that has another version.
  peerDependencies: { elkjs: "*" },
  peerDependenciesMeta: { elkjs: { optional: true } },
};
writeFileSync(join(out, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
writeFileSync(join(out, "LICENSE"), readFileSync(join(root, "LICENSE")));
const pages = [
  "docs/guides/COVERAGE.md",
  "docs/guides/CHECK.md",
  "docs/reference/FINDINGS.md",
  "docs/reference/GENERATED_TESTS.md",
];
const texts = new Map(pages.map((page) => [page, readFileSync(join(root, page), "utf8")]));

/** The pages become one file, so a link among them becomes an anchor. A link to any other page becomes text. */
function withLocalLinks([page, text]) {
  return text.replaceAll(/\[([^[\]]+)\]\(([\w./-]+\.(?:md|html|svg|png))(#[\w-]+)?\)/g, (_, label, path, anchor) => {
    const target = texts.get(posix.join(page, "..", path));
    if (target === undefined) return label;
    return `[${label}](${anchor ?? `#${/^# (.*)/.exec(target)[1].toLowerCase().replaceAll(" ", "-")}`})`;
  });
}
writeFileSync(join(out, "README.md"), Array.from(texts, withLocalLinks).join("\n"));
