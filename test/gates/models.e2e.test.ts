/** The gate leaves out a model only if nothing that it runs has changed. Source: CONTRIBUTING.md, "The gate". */
import { execFileSync, spawnSync } from "node:child_process";
import { appendFileSync, cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, posix } from "node:path";
import { buildSync } from "esbuild";
import { expect, it, onTestFinished } from "vitest";
import { root } from "../../scripts/gate/commands.mjs";
import { independentModels, sharedByModels, unchangedModels } from "../../scripts/gate/models.mjs";

const node = (args: string[], env?: NodeJS.ProcessEnv) =>
  spawnSync(process.execPath, args, { cwd: root, encoding: "utf8", env: { ...process.env, ...env } });

it.each(independentModels)("%s imports nothing of the product but its assertions", (model) => {
  const { metafile } = buildSync({
    entryPoints: [`${model}/*.test.ts`],
    outdir: "unused",
    write: false,
    bundle: true,
    metafile: true,
    conditions: ["quorate-source"],
    external: ["vitest", "#common/errors", "#test/support/short-run"],
  });
  const folders = Object.keys(metafile.inputs).map((file) => posix.dirname(file));
  expect(new Set(folders)).toEqual(new Set([model, sharedByModels]));
});

it("a model runs after an edit, with a new file, after a change of the search, and without the release", () => {
  const cwd = mkdtempSync(join(tmpdir(), "quorate-models-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@localhost", ...args], { cwd, stdio: "pipe" });
  cpSync(join(root, "test/models"), join(cwd, "test/models"), { recursive: true });
  git("init");
  git("add", ".");
  git("commit", "--no-gpg-sign", "--message=release");
  const unchangedAfter = (file: string): string[] => {
    appendFileSync(join(cwd, "test/models", file), "\n");
    return unchangedModels(cwd, "HEAD").map((model) => posix.basename(model));
  };
  expect(unchangedModels(cwd, "0123456")).toEqual([]);
  expect(unchangedAfter("chain/chain-model.ts")).toEqual(["data", "commits", "clock"]);
  expect(unchangedAfter("data/data-model.ts")).toEqual(["commits", "clock"]);
  expect(unchangedAfter("commits/new.sim.test.ts")).toEqual(["clock"]);
  expect(unchangedAfter("search/search.ts")).toEqual([]);
});

it.each([
  ["", ["chain", "clock", "commits", "data", "elections"]],
  [independentModels.join(" "), ["chain", "elections"]],
])("with the unchanged models %j, vitest runs %j", (unchanged, models) => {
  const args = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--project=slow sim", "test/models/"];
  const { stdout } = node(args, { QUORATE_UNCHANGED_MODELS: unchanged });
  expect(stdout.match(/(?<=test\/models\/)\w+/g)?.toSorted()).toEqual(models);
});

it.each([
  ["--epochs 1 --max-states 1000", 0, "none violates a rule"],
  ["chain --without replay", 1, "VIOLATED"],
  ["--epoch", 2, "--epoch"],
])("the command of the models ends %j with %i", (args, code, text) => {
  const { status, stdout, stderr } = node(["test/models/run.mjs", ...args.split(" ")]);
  expect([status, stdout + stderr]).toEqual([code, expect.stringContaining(text)]);
});
