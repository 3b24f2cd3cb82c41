/** Free space is counted in the file system's own unit, whatever `statfs` gives as its block size. */
import { statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, it } from "vitest";
import { blockUnitOf } from "#api/wiring/node-volume";

const virtiofs = { type: 0x65_73_55_46, bsize: 2 ** 20 };

it("takes frsize where Node.js gives it", () => {
  expect(blockUnitOf(tmpdir(), { ...virtiofs, frsize: 512 })).toBe(512);
});

it.runIf(process.platform === "linux")("otherwise asks the system, and assumes pages only on FUSE", () => {
  expect(blockUnitOf(tmpdir(), { type: 1, bsize: 2 ** 30 })).toBeLessThanOrEqual(statfsSync(tmpdir()).bsize);
  expect(blockUnitOf(`${tmpdir()}/missing/folder`, virtiofs)).toBe(4096);
  expect(blockUnitOf(`${tmpdir()}/missing/folder`, { type: 1, bsize: 2 ** 17 })).toBe(2 ** 17);
});
