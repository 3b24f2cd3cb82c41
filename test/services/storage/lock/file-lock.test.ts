/** A file lock stays held until its release, and leaves no files behind. */
import { readdirSync, writeFileSync } from "node:fs";
import { Level } from "level";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { lockFile } from "#services/storage/lock/file-lock";
import { isLocked, isWindows } from "#test/support/system";
import { tempDir } from "../trace.ts";
import { outcomeOf } from "./attempts.ts";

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
