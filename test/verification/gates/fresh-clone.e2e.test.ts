// @module-tag repeats
/**
 * A visitor follows the README in a clone, leaves scratch files, and runs `npm test`. To save minutes, the clone borrows
 * this checkout's packages and build in place of `npm ci`, and vitest runs only the gates that list the repository.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { longTimeouts } from "#test/support/long-timeouts";
import { startTestNats } from "#test/support/nats-server";
import { blocksOf } from "#test/support/printed";
import { projectFilesIn } from "#test/support/project-files";
import { git } from "../../../scripts/gate/commands.mjs";
import { read, root, run, start, workspace } from "../../system/platforms/programs.ts";

const home = realpathSync(workspace());
const tracked = git("ls-files", "-z")
  .split("\0")
  .filter((file) => file !== "" && existsSync(join(root, file)));
/** This text breaks vitest, and the gates of pages and citations. */
const rubbish = `var x: number = "load average"; console.log(x); throw "${"nowhere".toUpperCase()}.md";\n`;

function save(cwd: string, name: string, text: string): void {
  mkdirSync(dirname(join(cwd, name)), { recursive: true });
  writeFileSync(join(cwd, name), text);
}

/** The files come from the working tree, so that uncommitted changes are tested too. */
async function cloneOf(files: readonly string[]): Promise<string> {
  const cwd = mkdtempSync(join(home, "my quorate "));
  for (const file of files) cpSync(join(root, file), join(cwd, file));
  await run(["sh", "-c", "git init -q && git add --force ."], { cwd });
  symlinkSync(join(root, "node_modules"), join(cwd, "node_modules"));
  return cwd;
}

const changesIn = (cwd: string): Promise<string> =>
  run(["git", "ls-files", "--modified", "--others", "--exclude-standard"], { cwd });

async function followReadme(cwd: string): Promise<void> {
  const nats = await startTestNats();
  onTestFinished(() => nats.stop());
  const env = {
    NATS_URL: nats.url,
    QUORATE_SET: longTimeouts,
    npm_config_cache: join(home, "npm"),
    npm_config_offline: "true",
  };
  const place = { cwd, env };
  const blocks = blocksOf("README.md");
  for (const { info, text } of blocks) if (info.startsWith("js ")) save(cwd, info.slice(3), text);
  const up = start(["npm", "start", "--", "--port", "0"], place);
  await up.prints(/^ready/m);
  let output = await run(["node", "example.mjs"], place);
  for (const line of blocks.flatMap(({ text }) => text.match(/^npx [^#\n]+/gm) ?? [])) {
    if (line.includes("quorate inspect")) {
      const inspector = start(["sh", "-c", `${line} --port 0`], place);
      expect((await fetch(await inspector.prints(/http:\S+/))).status).toBe(200);
      await inspector.stop();
    } else output += await run(["sh", "-c", line], place);
  }
  await up.stop();
  expect(output).toMatch(/^alice 70\nbob 130.*balance\D+70.*door.coverage.test.\w+: \d+ tests? passed/s);
  expect(readFileSync(join(cwd, "door.svg"), "utf8")).toContain("unlock");
}

it("the README's three jobs leave a clean clone, in which npm test passes beside scratch files", async () => {
  const cwd = await cloneOf(tracked);
  cpSync(join(root, "dist"), join(cwd, "dist"), { recursive: true, filter: (path) => !path.endsWith("readme") });
  await followReadme(cwd);
  expect(await changesIn(cwd)).toBe("");

  const pages = ["notes.md", "docs/notes2.md", "docs/internals/decisions/mine.txt"];
  const programs = ["try.ts", "app/x.js", "docs/examples/[é] {a,b}.ts", "scripts/$(x).mjs"];
  const tests = ["test/scratch.test.ts", "test/scratch/a.test.ts", "test/cli/scratch (1).test.ts"];
  for (const name of [...pages, ...programs, ...tests]) save(cwd, name, rubbish);
  const listers = tracked.filter(
    (file) => /^test\/verification\/gates\/[\w-]+\.test/.test(file) && /projectFilesIn|readdir/.test(read(file)),
  );
  const output = await run(["npm", "test", "--", "--maxWorkers=1", "scratch", ...listers], { cwd });
  expect(output).toMatch(new RegExp(`Test Files +${listers.length} passed`));
});

it("git ignores what the guides save and write, and no file of the project", async () => {
  const guides = projectFilesIn("docs/guides").map(read).join("\n");
  const paths = guides.match(/(?<=^```\w+ |quorate .*(?:--out|>) )\w[\w./-]*/gm) ?? [];
  expect(paths).toContain("docs/charts");
  const cwd = await cloneOf([".gitignore"]);
  for (const path of paths) save(cwd, path.includes(".") ? path : `${path}/written.txt`, "");
  expect(await changesIn(cwd)).toBe("");
  expect(git("ls-files", "--cached", "--ignored", "--exclude-per-directory=.gitignore")).toBe("");
});
