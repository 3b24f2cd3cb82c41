// @module-tag sweeps
/** The migrations under a kill or a full disk at each of their steps. Source: docs/operations/UPGRADING.md. */
import { cpSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { checkStore } from "#services/storage/check/store-check";
import { openLevel } from "#services/storage/leveldb/open";
import { cutFile, logFile, walFile } from "#test/support/damage";
import { copyOf, factsOf, offline, scratch } from "./fixtures.ts";
import { expectMigrated, opened, storeAt, watched, whole } from "./migrating.ts";

it("completes after a kill at any step", async () => {
  const [dir, images] = [copyOf("format-2"), scratch()];
  const steps: string[] = [];
  // A copy of the files before a step is what a kill leaves there.
  const files = watched((step) => cpSync(dir, join(images, String(steps.push(step))), { recursive: true }));
  await opened(dir, { files });
  expect(steps.filter((step) => step.startsWith("rename")).length).toBeGreaterThanOrEqual(4);
  await Promise.all(steps.map((step, at) => expectMigrated(join(images, String(at + 1)), step)));
});

it("completes after the disk was full at any step", async () => {
  const steps: string[] = [];
  const needsSpace = (step: string) => !step.startsWith("remove");
  await opened(copyOf("format-2"), { files: watched((step) => void (needsSpace(step) && steps.push(step))) });
  const fillAt = async (step: string, at: number) => {
    let left = at;
    const dir = copyOf("format-2");
    const files = watched((next) => {
      if (needsSpace(next) && left-- <= 0) throw new Error("ENOSPC: no space left on device");
    });
    const failure = { code: "CONFIG", message: expect.stringContaining("no space left") };
    await expect(storeAt(dir, { files }).open()).rejects.toMatchObject(failure);
    await expectMigrated(dir, step);
  };
  await Promise.all(steps.map(fillAt));
});

/** Migrates a directory. @returns a copy of it from before each step, and one from after the last. */
async function imagesOf(dir: string): Promise<string[]> {
  const [root, images] = [scratch(), [] as string[]];
  const take = (): void => cpSync(dir, (images[images.length] = join(root, `${images.length}`)), { recursive: true });
  await opened(dir, { files: watched(take) });
  take();
  return images;
}

/** Returns the lines of a dump, without its head and its checksum, which have the time. */
async function dumped(dir: string): Promise<string[]> {
  const file = join(scratch(), "dump");
  expect(await offline("dump", dir, "--out", file)).toMatchObject({ code: 0 });
  return readFileSync(file, "utf8").trim().split("\n").slice(1, -1);
}

describe("the migration of the formats 3 to 5", () => {
  it.each([
    ["format-3", "n1"],
    ["format-5", "n1"],
    ["format-5", "killed"],
  ])("of %s/%s completes after a kill at any step, where `verify` and `dump` read all data", async (release, name) => {
    const [dir, { versions }] = [copyOf(release, name), factsOf(release)];
    const lines = await dumped(dir);
    const notes = new Set<string | undefined>();
    for (const image of await imagesOf(dir)) {
      const { sound, findings } = await checkStore(image);
      notes.add(findings.find(({ what }) => what.includes("migrat"))?.what);
      expect([sound, await dumped(image)]).toEqual([true, lines]);
      expect(await opened(image, {}, versions)).toMatchObject({ ...whole, versions });
      expect([(await checkStore(image)).findings, existsSync(join(image, "log.new"))]).toEqual([[], false]);
      const db = await openLevel(join(image, "objects"), false);
      expect(new Set((await db.keys().all()).map((key) => String.fromCharCode(key[0]!)))).toEqual(new Set("01234"));
      await db.close();
    }
    expect([...notes]).toEqual([
      expect.stringContaining("migrates it"),
      expect.stringContaining("completes it"),
      undefined,
    ]);
  });

  it.each<[string, string, (dir: string) => unknown]>([
    ["format-3", "n1", async (dir) => cutFile(await logFile(dir), 0.01)],
    ["format-5", "killed", (dir) => cutFile(walFile(dir), 0.01)],
  ])("of %s/%s revokes the trust after a loss, wherever it is killed", async (release, name, damage) => {
    const dir = copyOf(release, name);
    await damage(dir);
    for (const image of await imagesOf(dir)) expect(await opened(image)).toMatchObject({ trusted: false });
  });
});
