/** A backup that is cut off or changed is refused before anything is restored (docs/internals/decisions/0021-backups.md). */
import fs from "node:fs";
import files, { type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { QuorateError } from "#common/errors";
import {
  allOmissions,
  type BackupLine,
  type BackupSource,
  entryLine,
  openBackup,
  writeBackup,
} from "#services/backup/file-format";
import type { Output } from "#services/backup/output-file";
import { collect, streamOf } from "../transfer/sources.ts";
import { backupText, entry, recordingJob, streamed } from "./jobs.ts";
import { replace, scratch, Steps, systemError } from "./steps.ts";

const ensemble = { ensemble: "a", members: ["n1"], epoch: 3 };
const lines = [ensemble, entry("k", 1), { counter: "c", count: 2 }];
const { text, sha256 } = backupText(lines);

function saved(content: string): string {
  const path = join(scratch(), "backup");
  fs.writeFileSync(path, content);
  return path;
}

async function opened(source: BackupSource, job = recordingJob()) {
  const backup = await openBackup(source, job);
  onTestFinished(() => backup.close());
  return backup;
}

/** Returns the steps of the files that are opened from now on. */
function watchFiles(change: (handle: FileHandle) => void = () => undefined) {
  const [steps, paths]: [Steps, string[]] = [new Steps(), []];
  replace(files, "rm", (rm) => steps.of("remove", rm));
  replace(files, "open", (open) => async (path: string, flags: string, mode?: number) => {
    const handle = await open(path, flags, mode);
    paths.push(path);
    change(handle);
    const appendFile = steps.of("write", handle.appendFile.bind(handle));
    return Object.assign(handle, { appendFile, close: steps.of("close", handle.close.bind(handle)) });
  });
  return { steps, paths };
}

describe("the writer", () => {
  async function written(all: readonly BackupLine[], hasRing = false, lacks?: string[]) {
    const [steps, blocks]: [Steps, string[]] = [new Steps(), []];
    const out: Output = (produce) => produce(steps.of("write", async (block: string) => void blocks.push(block)));
    expect(
      await writeBackup(out, "demo", streamOf(all), { omits: ["ring"] }, { hasRing }, lacks && (() => lacks)),
    ).toBe(all.length);
    expect(steps.done).toEqual(blocks.map(() => "write"));
    return [...blocks];
  }

  it.each([
    [false, 1, undefined],
    [true, 2, ["a gap"]],
  ])("with a ring (%s) writes format %d, and the hashes of lines and gaps", async (hasRing, format, lacks) => {
    const whole = (await written(lines, hasRing, lacks)).join("");
    const { time } = JSON.parse(whole.slice(0, whole.indexOf("\n"))) as { time: string };
    expect(whole).toBe(backupText(lines, { format, cluster: "demo", time, omits: ["ring"] }, lacks).text);
    expect(await opened(streamed(whole))).toMatchObject({ lacks: lacks ?? [], omits: ["ring"] });
  });

  it("writes a block when it has 1 MiB", async () => {
    const [head = ""] = await written([]);
    const filling = { key: "k", value: "A".repeat(2 ** 20 - head.length - '{"key":"k","value":""}\n'.length) };
    const blocks = await written([filling, ensemble, ensemble]);
    expect([blocks.length, blocks[0]?.length]).toEqual([3, 2 ** 20]);
  });

  it("saves only a value's own bytes, and its expiry", () => {
    const bytes = Uint8Array.of(0, 1, 2).subarray(1, 2);
    expect(entryLine("k", bytes, undefined)).toStrictEqual({ key: "k", value: "AQ==" });
    expect(entryLine("k", bytes, 5)).toStrictEqual({ key: "k", value: "AQ==", ttlMs: 5 });
  });
});

describe("an intact backup", () => {
  it("is read from a file twice, without a copy", async () => {
    const access = { ada: { read: ["*"], write: [] } };
    const file = backupText(lines, { format: 1, omits: undefined, access });
    const [path, job, { paths }] = [saved(`${file.text}\n \n`), recordingJob(), watchFiles()];
    const backup = await opened(path, job);
    expect(backup).toMatchObject({
      ensembles: [ensemble],
      sha256: file.sha256,
      lacks: [],
      omits: allOmissions,
      access,
    });
    expect([await collect(backup.lines()), paths]).toEqual([lines, [path]]);
    const size = file.text.length + 3;
    expect(job.stages).toEqual(["checking the backup", "restoring"].map((stage) => [stage, 0, size, size]));
  });

  it("is copied from a stream into a file without a name", async () => {
    const [job, { steps, paths }] = [recordingJob(), watchFiles()];
    const backup = await opened(streamed(text.slice(0, 5), text.slice(5)), job);
    expect([steps.done, paths.map(fs.existsSync)]).toEqual([["remove", "write", "write"], [false]]);
    expect([await collect(backup.lines()), backup.sha256, "access" in backup]).toEqual([lines, sha256, false]);
    expect(job.stages[0]).toEqual(["checking the backup", 0, text.length, undefined]);
  });

  it("is read from a descriptor, and from standard input", async () => {
    expect(await collect((await opened(`/dev/fd/${fs.openSync(saved(text), "r")}`)).lines())).toEqual(lines);
    const stdin = vi.spyOn(process, "stdin", "get").mockReturnValue(streamed("x").chunks as never);
    await expect(opened("-")).rejects.toThrow("standard input is no backup");
    stdin.mockRestore();
  });

  it.each([
    [1000, 4096],
    [1_000_000, 10_000],
  ])("of %d bytes is restored in blocks of %d bytes, so that its progress shows", async (size, length) => {
    const job = recordingJob();
    const backup = await opened(saved(text.padEnd(size)), job);
    const add = vi.spyOn(job.progress, "add");
    await collect(backup.lines());
    expect(add.mock.calls[0]).toEqual([0, Math.min(size, length)]);
  });
});

describe("a file is refused, and closed", () => {
  const withGap = backupText(lines, {}, ["a gap"]).text;
  const [damaged, foreign] = [/^f is damaged or not complete: nothing was written/, /^f is no backup of Quorate$/];
  const invalid = Buffer.of(255, 10);

  it.each<[string, (string | Buffer)[], string, RegExp]>([
    ["is empty", [], "CORRUPT", damaged],
    ["has no last line", [text.slice(0, text.lastIndexOf("{"))], "CORRUPT", damaged],
    ["is cut within a line", [text.slice(0, -9)], "CORRUPT", damaged],
    ["has a changed line", [text.replace('"count":2', '"count":3')], "CORRUPT", damaged],
    ["has an empty line", [text.replace("\n", "\n\n")], "CORRUPT", damaged],
    ["has a second last line", [text, text.slice(text.lastIndexOf("{"))], "CORRUPT", damaged],
    ["has the line null", [backupText([null]).text], "CORRUPT", damaged],
    ["has the line 1", [backupText([1]).text], "CORRUPT", damaged],
    ["has a changed gap", [withGap.replace("a gap", "no gap")], "CORRUPT", damaged],
    ["has lost its gaps", [withGap.replace('"lacks"', '"locks"')], "CORRUPT", damaged],
    [
      "has invalid text",
      [text.slice(0, 9), text.slice(9, 40), invalid],
      "CORRUPT",
      /not complete \(f is not valid UTF-8/,
    ],
    [
      "is other invalid text",
      [" ".repeat(9), `${" ".repeat(14)}${text.slice(0, 40)}`, invalid],
      "CONFIG",
      /^f is not valid UTF-8/,
    ],
    ["is no JSON", ["key,value\n"], "CONFIG", foreign],
    ["is other JSON", ['{"key":"k"}\n'], "CONFIG", foreign],
    [
      "has a later format",
      [backupText([], { format: 4 }).text],
      "CONFIG",
      /has format 4, and this version reads 1 to 3/,
    ],
    ["is compressed", [gzipSync(text)], "CONFIG", /^f is compressed: <decompress>$/],
  ])("if it %s", async (_, chunks, code, message) => {
    const { steps } = watchFiles();
    await expect(openBackup(streamed(...chunks), recordingJob())).rejects.toMatchObject({
      code,
      message: expect.stringMatching(message),
    });
    expect(steps.done.at(-1)).toBe("close");
  });

  it("if its copy cannot be written", async () => {
    watchFiles().steps.fail("write", systemError("ENOSPC"));
    await expect(openBackup(streamed(text))).rejects.toThrow(/^f cannot be copied to .*ENOSPC.*Set TMPDIR/);
  });

  it("with the error of its stream", async () => {
    const error = systemError("EIO");
    async function* failing(): AsyncGenerator<Buffer> {
      yield Buffer.from(text.slice(0, 40));
      throw error;
    }
    await expect(openBackup({ name: "f", chunks: failing() })).rejects.toBe(error);
  });
});

describe("the second reading fails", () => {
  it.each([backupText([ensemble]).text, text.slice(0, -9)])(
    "if the file has changed since its check",
    async (other) => {
      const path = saved(text);
      const backup = await opened(path);
      fs.writeFileSync(path, other);
      await expect(collect(backup.lines())).rejects.toMatchObject({
        code: "CORRUPT",
        message: `${path} has changed during the restore, which is not complete`,
      });
    },
  );

  it("with the error of the disk, or the reason for which the job is stopped", async () => {
    const [controller, reason, error] = [
      new AbortController(),
      new QuorateError("CANCELLED", "stopped"),
      systemError("EIO"),
    ];
    let file: FileHandle | undefined;
    watchFiles((handle) => (file = handle));
    const backup = await opened(saved(text), recordingJob({ signal: controller.signal }));
    vi.spyOn(file!, "read").mockRejectedValueOnce(error);
    await expect(collect(backup.lines())).rejects.toBe(error);
    controller.abort(reason);
    await expect(collect(backup.lines())).rejects.toBe(reason);
  });
});
