/** A save is noticed also after a change of branch has replaced the file's folder. */
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { SourceWatcher } from "#visualizer/workbench/source-watcher";

it.each(["removed", "renamed"])("notices saves after the folder was %s and created again", async (how) => {
  const root = mkdtempSync(join(tmpdir(), "quorate-watch-"));
  const folder = join(root, "src", "machines");
  const save = (): void => writeFileSync(join(folder, "door.ts"), "");
  const create = (): void => (mkdirSync(folder, { recursive: true }), save());
  create();
  let changed = (): void => undefined;
  const watcher = new SourceWatcher(() => changed());
  onTestFinished(() => (watcher.close(), rmSync(root, { recursive: true })));
  expect(watcher.add([join(folder, "door.ts")])).toEqual([]);
  const remove = (): void =>
    how === "removed" ? rmSync(join(root, "src"), { recursive: true }) : renameSync(folder, `${folder}-old`);
  const replace = (): void => (rmSync(folder, { recursive: true }), create());
  for (const act of [remove, create, save, replace, save])
    await new Promise<void>((resolve) => ((changed = resolve), act()));
});
