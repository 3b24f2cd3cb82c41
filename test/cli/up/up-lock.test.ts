/** A pid in `up.lock` proves nothing, because another program can get it: docs/internals/decisions/0026-directory-lock.md. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { lockDirectory, removeDoubtfulLock } from "#cli/input/up-file";
import { ownUpDirectory } from "#cli/up/up-lock";
import { tempDir } from "#test/services/storage/trace";

const doubtful = JSON.stringify({ pid: process.ppid });

function leftBehind(): { dir: string; lock: string } {
  const dir = tempDir();
  const lock = join(dir, "up.lock");
  writeFileSync(lock, doubtful);
  return { dir, lock };
}

it("takes over a lock whose pid another program has, and then keeps a second up out", async () => {
  const { dir, lock } = leftBehind();
  onTestFinished(await ownUpDirectory(dir));
  const refusal = await ownUpDirectory(dir).then(() => "", String);
  expect(refusal).toContain(`process ${process.pid}`);
  expect(refusal.includes('"kill ')).toBe(process.platform === "linux");
  writeFileSync(lock, doubtful);
  await expect(ownUpDirectory(dir)).rejects.toThrow("stop it with Ctrl-C");
});

it("leaves such a lock while nodes run, and does not advise to kill its process", async () => {
  const { dir, lock } = leftBehind();
  expect(() => lockDirectory(dir)).toThrow(/remove that file.*stop it with Ctrl-C/);
  await expect(removeDoubtfulLock(dir, () => Promise.reject(new Error("in use")))).rejects.toThrow("in use");
  expect(readFileSync(lock, "utf8")).toBe(doubtful);
});
