/**
 * The three jobs of the README, from the packed package. Each row of the table in docs/reference/PLATFORMS.md is a test,
 * which takes its commands from that row, and its install command and its programs from the manual.
 */
import { cpSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import { longTimeouts } from "#test/support/long-timeouts";
import { fromConda, type Place, read, root, run, start, workspace } from "./programs.ts";

const dir = workspace();
const page = read("docs/reference/PLATFORMS.md");
const manual = [read("README.md"), page, read("docs/guides/ACTORS.md")].join("\n");
const rows = Array.from(
  page.matchAll(/^\| (\w+ \d+) \| ([\w.]+ \d+) \| `(.+?)` \| `(.+?)` \|/gm),
  ([, installer = "", runtime = "", quorate = "", program = ""]) => ({ installer, runtime, quorate, program }),
);
const installerNode = "Node.js 24";

const fetched = new Map<string, string>();

/** Returns the directory of a tool such as "pnpm 12", in the newest version of that major number. */
async function binOf(tool: string): Promise<string> {
  const [name = "", major = ""] = tool.toLowerCase().replace(".js", "").split(" ");
  if (fetched.has(tool)) return fetched.get(tool)!;
  if (name === "node") fetched.set(tool, await fromConda(dir, `nodejs=${major}`));
  else {
    const prefix = mkdtempSync(join(dir, `${name}-`));
    await run(["npm", "install", "--prefix", prefix, `${name === "yarn" ? "@yarnpkg/cli-dist" : name}@${major}`]);
    fetched.set(tool, join(prefix, "node_modules/.bin"));
  }
  return fetched.get(tool)!;
}

/** Makes an empty project beside the folder `quorate`, with the tools at the front of its PATH. */
async function projectWith(...tools: string[]): Promise<Required<Place>> {
  const bins = [];
  for (const tool of [...tools, installerNode]) bins.push(await binOf(tool));
  const cwd = mkdtempSync(join(dir, "my app "));
  writeFileSync(join(cwd, "package.json"), JSON.stringify({ name: "app", private: true }));
  const system = process.env["PATH"]!.split(delimiter).filter((entry) => !entry.includes("node_modules"));
  const project = { cwd, env: { PATH: [...bins, ...system].join(delimiter) } };
  for (const tool of tools) {
    const [name = "", major] = tool.toLowerCase().replace(".js", "").split(" ");
    expect(await run([name, "--version"], project)).toMatch(new RegExp(`^(v|deno )?${major}\\.`, "m"));
  }
  return project;
}

beforeAll(async () => {
  await run(["git", "clone", "--quiet", root, join(dir, "quorate")]);
  await run(["npm", "pack", "--ignore-scripts", "--pack-destination", join(dir, "quorate")], { cwd: root });
});

async function expectPage(server: ReturnType<typeof start>): Promise<void> {
  const response = await fetch(await server.prints(/http:\/\/127\.0\.0\.1\S+(?=\s)/));
  expect([response.status, await response.text()]).toEqual([200, expect.stringContaining("<script")]);
}

it("the table has each installer and each runtime", () => {
  const tools = ["npm 11", "npm 12", "pnpm 12", "Yarn 4", "Bun 1", "Deno 2", "Node.js 22", "Node.js 24", "Node.js 26"];
  expect(new Set(rows.flatMap(({ installer, runtime }) => [installer, runtime]))).toEqual(new Set(tools));
});

async function expectThreeJobs(project: Required<Place>, row: (typeof rows)[number]): Promise<void> {
  for (const [, file = "", text = ""] of manual.matchAll(/```js (\w+\.mjs)\n([^]*?)```/g))
    writeFileSync(join(project.cwd, file), text);
  cpSync(join(root, "test/fixtures/platforms"), project.cwd, { recursive: true });
  const quorate = (line: string) => `${row.quorate} ${line}`.split(" ");
  const program = (file: string) => row.program.replace("FILE", file).split(" ");

  const settings = [...longTimeouts.split(" "), "requestTimeoutMs=60000"].map((setting) => `--set ${setting}`);
  const up = start(quorate(`up --port 0 ${settings.join(" ")}`), project);
  await up.prints(/^ready$/m);
  const connected = { ...project, env: { ...project.env, NATS_URL: await up.prints(/nats:\/\/\S+/) } };
  expect(await run(program("example.mjs"), connected)).toContain("alice 70\nbob 130");
  expect(await run(program("actors.mjs"), connected)).toContain("expired");
  expect(await run(quorate("kv get demo bob"), project)).toContain("130");
  await expectPage(up);
  await up.stop();
  expect(await run(program("failover.mjs"), project)).toContain("42 visits");

  expect(await run(quorate("draw door.mjs"), project)).toMatch(/<svg[^]*locked/);
  const inspector = start(quorate("inspect turnstile.ts --port 0"), project);
  await expectPage(inspector);
  await inspector.stop();

  for (const file of ["door.mjs", "turnstile.ts"])
    expect(await run(quorate(`coverage ${file} --out test`), project)).toMatch(/test\.mjs: [2-9] tests passed/);
  // This machine differs in the test runner's process, so the command must learn which test has failed.
  const door = readFileSync(join(project.cwd, "door.mjs"), "utf8");
  const moody = door.replace('lock: "locked"', 'lock: process.argv.includes("coverage") ? "locked" : "shut"');
  writeFileSync(join(project.cwd, "moody.mjs"), moody);
  expect(await run(quorate("coverage moody.mjs --out other"), project)).toMatch(/"returns to shut .*" is skipped/);
}

it.each(rows)("installed with $installer, on $runtime", async (row) => {
  const project = await projectWith(row.installer, row.runtime);
  const name = row.installer.split(" ")[0]!.toLowerCase();
  const [install = ""] = new RegExp(`^${name} (?:install|add) .*`, "m").exec(manual) ?? [];
  await run(install.split(/ +/), project);
  await expectThreeJobs(project, row);
});

it("installed with npm 12 from a git URL, by the page's command", async () => {
  const project = await projectWith("npm 12");
  const [install = ""] = /^npm install .*git\+file.*/m.exec(page) ?? [];
  await run(install.replace("/PATH/TO/CLONE", join(dir, "quorate")).split(" "), project);
  await expectThreeJobs(
    project,
    rows.find(({ installer }) => installer === "npm 12")!,
  );
});

it("the command says what is missing after Bun has installed a git URL without building it", async () => {
  const project = await projectWith("Bun 1");
  await run(["bun", "add", `git+file://${join(dir, "quorate")}`], project);
  await expect(run(["bun", "run", "quorate", "up"], project)).rejects.toThrow("installed without its build");
});

it("actionlint accepts the workflow", async () => {
  const actionlint = join(await fromConda(dir, "actionlint"), "actionlint");
  expect(await run([actionlint, ".github/workflows/readme.yml"], { cwd: root })).toBe("");
});
