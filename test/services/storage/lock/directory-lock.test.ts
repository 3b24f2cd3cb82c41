/** One process takes the lock of a data directory. test/system/processes/directory-lock.e2e.test.ts has several processes. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { describe, expect, it } from "vitest";
import { QuorateError } from "#common/errors";
import { DirectoryLock, lockForReading, lockLevel, orConfig, readOwner } from "#services/storage/lock/directory-lock";
import { isLocked, isWindows } from "#test/support/system";
import { tempDir } from "../trace.ts";

describe("the lock of a directory", () => {
  it("is held until its last holder has released it, and names its owner meanwhile", async () => {
    const dir = `${tempDir()}/new`;
    const lock = new DirectoryLock(dir, 42);
    const [first, second] = await Promise.all([lock.hold(), lock.hold()]);
    await Promise.all([first(), first()]);
    for (const other of [() => new DirectoryLock(dir).hold(), () => lockForReading(dir)])
      await expect(other()).rejects.toMatchObject({ code: "LOCKED", message: expect.stringContaining("process 42") });
    expect(isLocked(`${dir}/owner.lock`)).toBe(true);
    await second();
    expect([readdirSync(dir), isLocked(`${dir}/owner.lock`)]).toEqual([["owner.lock"], false]);
    const again = await lock.hold();
    expect(isLocked(`${dir}/owner.lock`)).toBe(true);
    await again();
  });

  it("leaves LevelDB's lock to the store, which a reader and a migration take", async () => {
    const dir = tempDir();
    const incomplete = await lockForReading(dir);
    // Without lock files only the host lock excludes, which Windows lacks.
    if (!isWindows) await expect(lockForReading(dir)).rejects.toThrow("another node or command");
    await incomplete.release();
    mkdirSync(`${dir}/objects`);
    writeFileSync(`${dir}/objects/LOCK`, "");
    const isHeld = () => isLocked(`${dir}/objects/LOCK`);
    const reader = await lockForReading(dir);
    expect([incomplete.isComplete, reader.isComplete, isHeld()]).toEqual([false, true, true]);
    await expect(lockForReading(dir)).rejects.toThrow("another node or command");
    await reader.release();
    const release = await new DirectoryLock(dir).hold();
    expect(isHeld()).toBe(false);
    const unlock = await lockLevel(dir);
    expect(isHeld()).toBe(true);
    await unlock().then(release);
    expect(isHeld()).toBe(false);
  });

  it("respects an open lock file only if the owner file names this process", async () => {
    const dir = tempDir();
    const file = await open(`${dir}/owner.lock`, "w");
    writeFileSync(`${dir}/owner`, `${process.pid}\n`);
    await expect(lockForReading(dir)).rejects.toMatchObject({ code: "LOCKED" });
    writeFileSync(`${dir}/owner`, "not a number");
    expect(await readOwner(dir)).toBe("");
    // On Windows any open handle excludes the lock.
    if (isWindows) await expect(lockForReading(dir)).rejects.toMatchObject({ code: "LOCKED" });
    else await (await lockForReading(dir)).release();
    await file.close();
    writeFileSync(`${dir}/owner`, `${process.pid}\n`);
    await (
      await new DirectoryLock(dir).hold()
    )();
    expect(existsSync(`${dir}/owner`)).toBe(false);
  });

  it("changes nothing in a directory that it cannot read, and can be tried again", async () => {
    const dir = tempDir();
    const lock = new DirectoryLock(dir);
    writeFileSync(`${dir}/facts.a`, "bad");
    for (let attempt = 0; attempt < 2; attempt += 1)
      await expect(lock.hold()).rejects.toMatchObject({ code: "CORRUPT" });
    expect([readdirSync(dir), readFileSync(`${dir}/facts.a`, "utf8")]).toEqual([["facts.a"], "bad"]);
    await expect(lockForReading(`${dir}/none`)).rejects.toMatchObject({ code: "CONFIG", cause: { code: "ENOENT" } });
    const coded = new QuorateError("LOCKED", "held");
    await expect(orConfig(dir, () => Promise.reject(coded))).rejects.toBe(coded);
  });
});
