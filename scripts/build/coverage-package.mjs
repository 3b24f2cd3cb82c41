/**
 * Makes dist/quorate-coverage: a small package of what tests of statecharts need, from the files that are built. It has no part of
 * the store, so that NATS and LevelDB are not installed.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, posix, relative } from "node:path";
import { transformSync } from "esbuild";

const root = join(import.meta.dirname, "../..");
const dist = join(root, "dist");
const out = join(dist, "quorate-coverage");
const name = "quorate-coverage";
/** The entries that a written test imports. */
const required = ["coverage/coverage.js", "coverage/browser.js"];
const entries = ["cli/coverage/main.js", "api/record.js", "coverage/project/loader/compiler-thread.js"];
const packages = ["@sveltejs/acorn-typescript", "acorn", "commander", "esbuild", "quorate-xstate", "xstate"];
/** What needs a cluster. The command says so. */
const left = new Set(["cli/charts/recording.js"]);

const files = new Set();
function add(file) {
  if (files.has(file) || left.has(file)) return;
  files.add(file);
  // Nobody imports the command.
  const isTyped = !file.startsWith("cli/");
  for (const one of [file, ...(isTyped ? [file.replace(/\.js$/, ".d.ts")] : [])]) {
    const path = join(dist, one);
    if (!existsSync(path)) continue;
    const text = readFileSync(path, "utf8");
    for (const [, from] of text.matchAll(/(?:\bfrom\s+|\bimport\s*\(?\s*)"([#.][^"]+)"/g)) {
      const to = from.startsWith("#") ? `${from.slice(1)}.js` : relative(dist, join(dirname(path), from));
      if (existsSync(join(dist, to))) add(to.replace(/\.d\.ts$/, ".js"));
    }
    const own = text
      .replaceAll(/quorate(\\?)\/coverage/g, name)
      .replaceAll(/(--import |from ")quorate\/record/g, `$1${name}/record`);
    mkdirSync(dirname(join(out, one)), { recursive: true });
    writeFileSync(join(out, one), own);
  }
}

/**
 * Jest cannot require an ES module, so each file has a copy in cjs/. Node.js matches `module-sync` and never loads it.
 * A module finds its thread beside its original, so `import.meta.url` keeps naming that.
 */
function addCommonJs(file) {
  const up = (to) => `./${posix.relative(posix.dirname(`cjs/${file}`), to)}`;
  const text = readFileSync(join(out, file), "utf8")
    .replaceAll(/(\bfrom\s+|\bimport\s*\(?\s*)"#([^"]+)"/g, (_, before, to) => `${before}"${up(`cjs/${to}.js`)}"`)
    .replaceAll(
      /(?<!")import\.meta\.url/g,
      `require("node:url").pathToFileURL(require("node:path").join(__dirname, "${up(file)}")).href`,
    );
  const { code } = transformSync(text, { format: "cjs", platform: "node", supported: { "dynamic-import": false } });
  mkdirSync(dirname(join(out, "cjs", file)), { recursive: true });
  writeFileSync(join(out, "cjs", file), code);
}

rmSync(out, { recursive: true, force: true });
for (const entry of required) add(entry);
for (const file of files) addCommonJs(file.replaceAll("\\", "/"));
writeFileSync(join(out, "cjs/package.json"), `${JSON.stringify({ type: "commonjs" })}\n`);
for (const entry of entries) add(entry);

const { version, license, engines, dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const entry = (file) => ({
  types: `./${file}.d.ts`,
  ...(required.includes(`${file}.js`) && { require: { "module-sync": `./${file}.js`, default: `./cjs/${file}.js` } }),
  default: `./${file}.js`,
});
const folders = new Set([...files].map((file) => file.split("/")[0]));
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
  imports: Object.fromEntries([...folders].map((folder) => [`#${folder}/*`, `./${folder}/*.js`])),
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
