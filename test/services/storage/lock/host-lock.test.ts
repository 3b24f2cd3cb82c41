/** The host lock admits one holder for each directory. */
import { describe, expect, it, onTestFinished } from "vitest";
import { isOpenInProcess } from "#services/storage/lock/file-lock";
import { lockOnHost } from "#services/storage/lock/host-lock";
import { isWindows } from "#test/support/system";
import { tempDir } from "../trace.ts";
import { outcomeOf } from "./attempts.ts";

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
