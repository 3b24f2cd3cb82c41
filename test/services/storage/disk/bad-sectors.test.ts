/** Real files, of which the system returns a part only in pieces or not at all. */
import { writeFileSync } from "node:fs";
import { expect, it } from "vitest";
import { nodeFiles, reportingFiles } from "#services/storage/disk/node-files";
import { tempDir } from "../trace.ts";
import { failReads } from "./failing-reads.ts";

const content = Buffer.alloc(20_000, "content");

/** Makes a file whose reads return at most 1,000 bytes, and fail between these offsets. */
function fileWith(badFrom: number, badTo: number): string {
  const path = `${tempDir()}/file`;
  writeFileSync(path, content);
  failReads(path, badFrom, badTo);
  return path;
}

it("a short read is no damage", () => {
  const file = nodeFiles.openReadable(fileWith(0, 0));
  expect([file?.readAt(7, 5000), file?.readAt(19_000, 1001)]).toEqual([content.subarray(7, 5007), undefined]);
  file?.close();
});

it("an unreadable sector costs only its block, and is reported with its file", async () => {
  const path = fileWith(5000, 5001);
  const reports: string[] = [];
  const read = await reportingFiles((...parts) => reports.push(parts.join(" "))).read(path);
  expect(
    Buffer.from(content)
      .fill(0xa5, 4096, 8192)
      .equals(read as Uint8Array),
  ).toBe(true);
  expect(reports).toEqual([`${path} has an unreadable sector (EIO) at byte 4096`]);
});

it("a file without any readable block is an error of the device, which names the file", async () => {
  const path = fileWith(0, Infinity);
  await expect(nodeFiles.read(path)).rejects.toMatchObject({ code: "EIO", message: expect.stringContaining(path) });
});
