/** A folder like that of somebody who has installed quorate, vitest and xstate. */
import { execFile } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { mkdir, mkdtemp, readdir, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll } from "vitest";

const root = join(import.meta.dirname, "../..");

export async function makeProject(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), "quorate-coverage-"));
  const modules = join(dir, "node_modules");
  await mkdir(modules);
  for (const name of await readdir(join(root, "node_modules")))
    await symlink(join(root, "node_modules", name), join(modules, name));
  await symlink(root, join(modules, "quorate"));
  return dir;
}

/** Gives the tests of a file a project of ES modules, and runs Node.js in it. */
export function useProject() {
  let dir = "";
  const path = (name: string): string => join(dir, name);
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(path(name)), { recursive: true });
    writeFileSync(path(name), text);
  };
  beforeAll(async () => {
    dir = await makeProject();
    write("package.json", '{ "type": "module" }');
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  const node = (...args: string[]): Promise<{ code: unknown; text: string }> =>
    new Promise((done) =>
      execFile(process.execPath, args, { cwd: dir }, (error, out, err) =>
        done({ code: error === null ? 0 : error.code, text: out + err }),
      ),
    );
  const quorate = (...args: string[]) => node(join(root, "dist/cli/main.js"), ...args);
  const generate = (file: string, ...flags: string[]) =>
    quorate("coverage", file, "--out", "--runner", "node:test", "--effort", "0.1", ...flags);
  return { path, write, node, quorate, generate, read: (name: string) => readFileSync(path(name), "utf8") };
}
