/** `quorate lock` runs a script as npm installs it, which on Windows is a batch file: docs/reference/CLI.md. */
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { isAlive } from "#cli/input/process-identity";
import { ProcessTree } from "#cli/lock/process-tree";
import { spawnOnWindows } from "#cli/lock/windows";
import { tempDir } from "#test/services/storage/trace";

const patience = { timeout: 120_000 };

/** Starts a script that runs `code`, in which `report` writes a value for the test. */
function start(code: string, args: readonly string[] = []) {
  const tool = join(tempDir(), "my tool");
  const report = `const report = (value) => require("fs").writeFileSync(__filename + ".json", JSON.stringify(value));`;
  writeFileSync(`${tool}.cjs`, report + code);
  writeFileSync(tool, `#!/bin/sh\nexec "${process.execPath}" "$0.cjs" "$@"\n`, { mode: 0o755 });
  writeFileSync(`${tool}.cmd`, `@"${process.execPath}" "%~dp0my tool.cjs" %*\r\n`);
  const tree = new ProcessTree(tool, args, process.env, 600_000);
  onTestFinished(() => {
    tree.signal("SIGKILL");
    tree.close();
  });
  const path = `${tool}.cjs.json`;
  return { tree, reported: (): unknown => existsSync(path) && JSON.parse(readFileSync(path, "utf8")) };
}

it.each([
  ["spaces and operators", ["", "a b", "a&b", "a|b", "(a)", "^", "!OS!", "*", "$HOME", "dir\\"]],
  ["quotes", ['say "a"', '"&b', '{"a":1}']],
  ["percent signs", ["%OS%", "100%"]],
])("%s in arguments stay text, and the exit code is passed on", async (_, args) => {
  const { tree, reported } = start("report(process.argv.slice(2)); process.exitCode = 7;", args);
  const [code] = await once(tree.command, "exit");
  expect([code, reported()]).toEqual([7, args]);
});

it("a line break stays text, or is refused where cmd.exe would end the command there", async () => {
  const run = () => start("report(process.argv[2]);", ["a\nb"]);
  if (process.platform === "win32") expect(run).toThrow(/cannot be run.*line breaks/);
  else await expect.poll(run().reported, patience).toBe("a\nb");
});

it("echo, which the guide's example runs, prints its text", async () => {
  const { stdout } = spawnOnWindows("echo", ["one & only"], {});
  expect(await text(stdout!)).toMatch(/^"?one & only"?\r?\n$/);
});

it("a signal ends the program that the script has started", async () => {
  const { tree, reported } = start("report(process.pid); setTimeout(() => {}, 300_000);");
  await expect.poll(reported, patience).toBeTypeOf("number");
  tree.signal("SIGTERM");
  await expect.poll(() => isAlive(reported() as number), patience).toBe(false);
});
