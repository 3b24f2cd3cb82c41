/** The locks of a data directory, as far as one process can see them. test/system/processes/directory-lock.e2e.test.ts has other processes. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Level } from "level";
import { QuorateError } from "#common/errors";
import { DirectoryLock, lockForReading, lockLevel, orConfig, readOwner } from "#services/storage/lock/directory-lock";
import { isOpenInProcess, lockFile } from "#services/storage/lock/file-lock";
import { type Attempt, lockOnHost } from "#services/storage/lock/host-lock";
import { isLocked, isWindows } from "#test/support/system";
import { tempDir } from "../trace.ts";

async function outcomeOf(attempt: Promise<Attempt>): Promise<string> {
  const result = await attempt;
  return typeof result === "string" ? result : result().then(() => "free");
}

function pretendPlatform(value: string): void {
  const real = Object.getOwnPropertyDescriptor(process, "platform")!;
  Object.defineProperty(process, "platform", { ...real, value });
  onTestFinished(() => void Object.defineProperty(process, "platform", real));
}

describe("the host lock", () => {
  it.skipIf(isWindows)("has one holder, and leaves no descriptor", async () => {
    const dir = tempDir();
    const first = lockOnHost(dir);
    await first;
    expect([await outcomeOf(lockOnHost(dir)), await outcomeOf(lockOnHost(tempDir()))]).toEqual(["busy", "free"]);
    expect([await outcomeOf(first), await outcomeOf(lockOnHost(dir)), isOpenInProcess(dir)]).toEqual([
      "free",
      "free",
      false,
    ]);
  });

  it.each([
    ["darwin", "free"],
    ["win32", "unsupported"],
  ])("on %s is %s, and needs its directory", async (platform, outcome) => {
    const dir = tempDir();
    pretendPlatform(platform);
    expect(await outcomeOf(lockOnHost(dir))).toBe(outcome);
    expect(await lockOnHost(`${dir}/none`).catch(String)).toContain(platform === "darwin" ? "ENOENT" : outcome);
  });
});

describe("a file lock", () => {
  it("creates no file, leaves no temporary folder, and holds its file until the release", async () => {
    const [dir, temp] = [tempDir(), tempDir()];
    vi.stubEnv("TMPDIR", temp);
    onTestFinished(() => void vi.unstubAllEnvs());
    expect([await lockFile(`${dir}/f`), isLocked(`${dir}/f`), readdirSync(dir)]).toEqual(["unsupported", false, []]);
    writeFileSync(`${dir}/f`, "");
    const attempt = lockFile(`${dir}/f`);
    await attempt;
    expect([readdirSync(temp), isLocked(`${dir}/f`)]).toEqual([[], true]);
    expect([await outcomeOf(attempt), isLocked(`${dir}/f`)]).toEqual(["free", false]);
  });

  it.skipIf(isWindows)("tries the next folder if one does not work, but not if the lock has a holder", async () => {
    const dir = tempDir();
    writeFileSync(`${dir}/f`, "");
    const opening = vi.spyOn(Level.prototype, "open");
    opening.mockRejectedValue(Object.assign(new Error("held"), { code: "LEVEL_LOCKED" }));
    expect(await lockFile(`${dir}/f`, dir)).toBe("busy");
    opening.mockClear().mockRejectedValue(new Error("EROFS"));
    expect(await lockFile(`${dir}/f`, dir)).toBe("unsupported");
    expect((opening.mock.contexts.at(-1) as Level).location).toContain(dir);
  });
});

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
