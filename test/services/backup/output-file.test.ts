/** The file of `--out` has its name only when it is complete and durable, and a failure leaves the former file as it was. */
import fs from "node:fs";
import files from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import fc from "fast-check";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { isStandardOutput, writeOutput, type WriteText } from "#services/backup/output-file";
import { canLink, isWindows, shownMode } from "#test/support/system";
import { replace, scratch, Steps, systemError } from "./steps.ts";

async function produce(write: WriteText): Promise<string> {
  await write("new ");
  await write("text");
  return "result";
}

/** Returns a file with the text "old". From now on, the calls to the file system are steps. */
function watched() {
  const [directory, steps] = [scratch(), new Steps()];
  const file = join(directory, "out");
  fs.writeFileSync(file, "old");
  replace(files, "open", (open) => async (path: string, flags: string, mode?: number) => {
    const handle = await open(path, flags, mode);
    const name = path === directory ? "directory" : "file";
    return Object.assign(handle, {
      sync: steps.of(`sync ${name}`, handle.sync.bind(handle)),
      close: steps.of(`close ${name}`, handle.close.bind(handle)),
      appendFile: steps.of("write", handle.appendFile.bind(handle)),
      writeFile: steps.of("write", handle.writeFile.bind(handle)),
    });
  });
  replace(files, "rename", (rename) => steps.of("rename", rename));
  replace(files, "rm", (rm) => steps.of("remove", rm));
  const contents = () => fs.readdirSync(directory).map((name) => fs.readFileSync(join(directory, name), "utf8"));
  return { directory, file, steps, contents };
}

describe("a regular file", () => {
  it.each(["out", "new"])("is synced, then renamed, and then its directory is synced: %s", async (name) => {
    const { directory, steps } = watched();
    const path = join(directory, name);
    expect(await writeOutput(path, produce)).toBe("result");
    expect(steps.done).toEqual([
      "write",
      "write",
      "sync file",
      "close file",
      "rename",
      "sync directory",
      "close directory",
    ]);
    expect([fs.readFileSync(path, "utf8"), fs.statSync(path).mode & 0o777]).toEqual(["new text", shownMode(0o600)]);
  });

  it.each([
    [".none", "ENOENT"],
    ["", isWindows ? "ENOENT" : "ENOTDIR"],
  ])("is refused in a missing directory (%#)", async (suffix, code) => {
    const path = `${watched().file}${suffix}/backup`;
    await expect(writeOutput(path, produce)).rejects.toMatchObject({
      code: "CONFIG",
      message: `${path} cannot be written: its directory does not exist (${code})`,
    });
  });

  it.each(["write", "sync file", "close file", "rename"])("stays as it was if this step fails: %s", async (step) => {
    const { file, steps, contents } = watched();
    steps.fail(step, systemError("ENOSPC"));
    await expect(writeOutput(file, produce)).rejects.toMatchObject({
      code: "CONFIG",
      message: `${file} could not be written completely: ENOSPC`,
    });
    expect([steps.done.slice(-3), contents()]).toEqual([[step, "close file", "remove"], ["old"]]);
  });

  it("stays as it was if the producer fails, whose error is passed on", async () => {
    const { file, contents } = watched();
    const error = new Error("no leader");
    await expect(writeOutput(file, () => Promise.reject(error))).rejects.toBe(error);
    expect(contents()).toEqual(["old"]);
  });

  it("may lie in a directory that cannot be synced, but not in one whose sync fails", async () => {
    const { file, steps } = watched();
    steps.fail("sync directory", systemError("EINVAL"));
    expect(await writeOutput(file, produce)).toBe("result");
    steps.fail("sync directory", systemError("EIO"));
    await expect(writeOutput(file, produce)).rejects.toThrow("could not be written completely: EIO");
  });

  it.runIf(canLink())("is replaced behind a symbolic link", async () => {
    const { directory, file, contents } = watched();
    fs.symlinkSync(file, join(directory, "link"));
    await writeOutput(join(directory, "link"), produce);
    expect(contents()).toEqual(["new text", "new text"]);
  });

  it.runIf(canLink())("is created where the system would create it, behind any chain of links", async () => {
    const hop = fc.record({ folder: fc.constantFrom("a", "a/b", "short", "short/.."), isAbsolute: fc.boolean() });
    const law = fc.asyncProperty(fc.array(hop, { minLength: 1, maxLength: 4 }), async (hops) => {
      const root = scratch();
      fs.mkdirSync(join(root, "a/b"), { recursive: true });
      fs.symlinkSync("a/b", join(root, "short"));
      let path = `${root}/out`;
      for (const [at, { folder, isAbsolute }] of hops.entries()) {
        const start = isAbsolute ? root : relative(fs.realpathSync.native(dirname(path)), root) || ".";
        fs.symlinkSync(`${start}/${folder}/${at}`, path);
        path = `${root}/${folder}/${at}`;
      }
      await writeOutput(`${root}/out`, produce);
      expect([fs.lstatSync(path).isFile(), fs.readFileSync(`${root}/out`, "utf8")]).toEqual([true, "new text"]);
    });
    await fc.assert(law, { numRuns: 30 });
  });

  it.runIf(canLink()).each(["unmounted/file", "link"])("is refused behind a link to %s", async (target) => {
    const link = join(scratch(), "link");
    fs.symlinkSync(target, link);
    await expect(writeOutput(link, produce)).rejects.toMatchObject({ code: "CONFIG" });
    expect(fs.readlinkSync(link)).toBe(target);
  });

  it("is whole after two overlapping writes with one pid", async () => {
    const file = join(scratch(), "out");
    await writeOutput(file, async (write) => {
      await write("the outer ");
      await writeOutput(file, produce);
      await write("one");
    });
    expect(fs.readFileSync(file, "utf8")).toBe("the outer one");
  });
});

it("a directory is refused", async () => {
  await expect(writeOutput(scratch(), produce)).rejects.toThrow("is neither a regular file nor a pipe");
});

it.each(["isFIFO", "isCharacterDevice"])("a path that %s is written in place, and closed", async (kind) => {
  const { file, steps, contents } = watched();
  const no = () => false;
  replace(files, "stat", () => async () => ({ isFile: no, isFIFO: no, isCharacterDevice: no, [kind]: () => true }));
  expect(await writeOutput(file, produce)).toBe("result");
  expect([steps.done, contents()]).toEqual([["write", "write", "close file"], ["new text"]]);
});

describe("a descriptor", () => {
  function opened(flags: string) {
    const file = join(scratch(), "out");
    fs.writeFileSync(file, "old ");
    const fd = fs.openSync(file, flags);
    onTestFinished(() => fs.closeSync(fd));
    return { path: `/dev/fd/${fd}`, text: () => fs.readFileSync(file, "utf8") };
  }
  const asPipe = () => replace(fs, "fstatSync", () => () => ({ isFile: () => false }));

  it("of a file is written where it stands, and then synced", async () => {
    const { path, text } = opened("a");
    const synced: string[] = [];
    replace(fs, "fsyncSync", () => () => synced.push(text()));
    expect([await writeOutput(path, produce), synced]).toEqual(["result", ["old new text"]]);
  });

  it("of a pipe has taken all text at the end, or reports its error", async () => {
    const [writable, readOnly] = [opened("a"), opened("r")];
    asPipe();
    expect([await writeOutput(writable.path, produce), writable.text()]).toEqual(["result", "old new text"]);
    await expect(writeOutput(readOnly.path, produce)).rejects.toThrow(
      `${readOnly.path} could not be written completely`,
    );
  });

  it("is standard output for -", async () => {
    asPipe();
    vi.spyOn(process.stdout, "on").mockReturnThis();
    vi.spyOn(process.stdout, "write").mockImplementationOnce(((_: string, done: (error: Error) => void) =>
      done(systemError("EPIPE"))) as never);
    await expect(writeOutput("-", produce)).rejects.toThrow("standard output could not be written completely: EPIPE");
  });
});

it("standard output is recognized by its names, and as the same pipe", async () => {
  expect(await Promise.all(["-", "/dev/stdout", join(scratch(), "none")].map(isStandardOutput))).toEqual([
    true,
    true,
    false,
  ]);
  const own = { isFIFO: () => true, dev: 1, ino: 2 };
  const others = [own, { ...own, dev: 3 }, { ...own, ino: 3 }, { ...own, isFIFO: () => false }];
  replace(fs, "fstatSync", () => () => own);
  replace(files, "stat", () => async (path: string) => others[Number(path)]);
  expect(await Promise.all(["0", "1", "2", "3"].map(isStandardOutput))).toEqual([true, false, false, false]);
});
