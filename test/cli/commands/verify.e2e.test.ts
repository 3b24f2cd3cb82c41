/** `quorate verify DIR`: what it finds, and that it changes nothing. Source: docs/reference/CLI.md. */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { runCli } from "#cli/program";
import { openBackup } from "#services/backup/file-format";
import { ProgressBar } from "#cli/terminal/progress-bar";
import type { Finding, StoreReport } from "#services/storage/check/findings";
import type { Storage } from "#protocol/ports";
import { openStorage } from "#services/node/open-stores";
import { makeBatch, makeObject, makeRecord } from "#test/support/suites/storage-parts";
import {
  compact,
  cutFile,
  factFiles,
  flipByte,
  flipIndex,
  flipObjects,
  manifestFile,
  putBack,
  removeCurrent,
  spoilFactFile,
  tableFile,
  walFile,
} from "#test/support/damage";

const main = fileURLToPath(new URL("../../../dist/cli/main.js", import.meta.url));
const keys = Array.from({ length: 300 }, (_, index) => `key ${index}`);

let root: string;
let dir: string;

const make = (at: string): Storage => openStorage({ dir: at, backend: "level", cluster: "c1", node: "n1" });

async function fill(at: string, from: number, to: number): Promise<void> {
  const store = make(at);
  await store.open();
  for (const key of keys.slice(from, to))
    await store.persist(
      makeBatch({
        records: { "demo/n1": makeRecord(to) },
        objects: [["demo", makeObject(key, `${key} `.repeat(30))]],
      }),
    );
  await store.persist(makeBatch({ objects: [["demo", makeObject("deleted", null)]] }));
  putBack(at, `${at}-killed`);
  await store.close();
}

/** Replaces the directory by its state before the last stop, whose newest turns are only in the log. */
function killedLog(): string {
  putBack(join(root, "whole-killed"), dir);
  return walFile(dir);
}

/** The offset of the first frame that the killed directory has only in its log. */
const tailAt = (): number =>
  readFileSync(walFile(dir)).lastIndexOf("QLOG", readFileSync(walFile(dir)).indexOf("key 150"));

interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

const run = (...args: string[]): Promise<Ran> => quorate("verify", ...args);

async function quorate(...args: string[]): Promise<Ran> {
  let [out, err] = ["", ""];
  const refuse = (): never => {
    throw new Error("verify connects to nothing");
  };
  const terminal = { out: (text: string) => void (out += text), err: (text: string) => void (err += text), env: {} };
  const actions = { connect: refuse, startNode: refuse, up: refuse };
  const code = await runCli(args, "0", terminal, actions);
  return { code, out, err };
}

async function report(): Promise<{ code: number; report: StoreReport; parts: string[] }> {
  const ran = await run(dir, "--json");
  const parsed = JSON.parse(ran.out) as StoreReport;
  const parts = new Set(parsed.findings.filter(({ severity }) => severity === "damage").map(({ part }) => part));
  return { code: ran.code, report: parsed, parts: [...parts] };
}

/** Of all files and directories: name, length, times of change, content. */
function fingerprint(at: string): string {
  const entries = readdirSync(at, { recursive: true, withFileTypes: true }).map((entry) => {
    const path = join(entry.parentPath, entry.name);
    const { ino, size, mtimeMs, ctimeMs } = statSync(path);
    const content = entry.isFile() ? createHash("sha256").update(readFileSync(path)).digest("hex") : "";
    return [path, ino, size, mtimeMs, ctimeMs, content].join(" ");
  });
  return entries.sort().join("\n");
}

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), "quorate-verify-test-"));
  await fill(join(root, "old"), 0, 150);
  cpSync(join(root, "old"), join(root, "whole"), { recursive: true });
  await fill(join(root, "whole"), 150, 300);
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

beforeEach(() => {
  dir = join(root, "data");
  putBack(join(root, "whole"), dir);
});

describe("quorate verify", () => {
  it("finds a sound store sound, says what it holds, and changes nothing", async () => {
    const before = fingerprint(dir);
    const { code, report: found } = await report();
    expect({ code, found }).toMatchObject({
      code: 0,
      found: {
        ...{ directory: dir, cluster: "c1", node: "n1", sound: true, closedCleanly: true, findings: [] },
        peers: [{ label: "demo/n1", promised: 300, trusted: true }],
        counts: { ensembles: 1, objects: 301, tombstones: 1, turn: 302 },
      },
    });
    expect(found.counts.segments).toBeGreaterThan(290);
    const shown = await run(dir);
    expect(shown).toMatchObject({ code: 0, err: "" });
    expect(shown.out).toMatch(/n1 of cluster c1[\s\S]*301, 1 of them deleted[\s\S]*\nsound\n$/);
    expect(fingerprint(dir)).toBe(before);
  });

  it("finds a store sound that was not closed, as a kill leaves it", async () => {
    const store = make(join(root, "killed"));
    await store.open();
    for (const key of keys.slice(0, 20)) await store.persist(makeBatch({ objects: [["demo", makeObject(key, key)]] }));
    // What is on disk now is what a kill would leave.
    putBack(join(root, "killed"), dir);
    await store.close();
    const { code, report: found } = await report();
    expect({ code, sound: found.sound, clean: found.closedCleanly }).toEqual({ code: 0, sound: true, clean: false });
    expect(found.counts.objects).toBe(20);
  });

  const damages: readonly [name: string, damage: () => unknown, parts: readonly Finding["part"][]][] = [
    [
      "a value in the log",
      () => flipByte(killedLog(), readFileSync(walFile(dir)).indexOf("key 200 key")),
      ["log", "object"],
    ],
    ["a header in the log", () => flipByte(killedLog(), tailAt() + 14), ["turns"]],
    ["the end of the log", () => truncateSync(killedLog(), tailAt() + 9000), ["turns"]],
    ["the end of the log after a clean stop", () => truncateSync(walFile(dir), 9000), ["log", "object"]],
    ["a byte of a table's data", async () => flipByte(await tableFile(dir), 5000), ["table"]],
    ["a byte of a table's footer", async () => flipByte(await tableFile(dir), -3), ["table"]],
    ["a table that is gone", async () => rmSync(await tableFile(dir)), ["table"]],
    ["a byte of the manifest", async () => flipByte(await manifestFile(dir), 20), ["manifest"]],
    ["half of the manifest", async () => cutFile(await manifestFile(dir), 0.5), ["manifest"]],
    ["CURRENT gone", () => removeCurrent(dir), ["manifest"]],
    ["one copy of the promises", () => flipByte(`${dir}/facts.a`, 40), ["promises"]],
    ["a file of promises cut", () => cutFile(`${dir}/facts.b`, 0.3), ["promises"]],
    ["a file of promises gone", () => rmSync(`${dir}/facts.b`), ["promises"]],
    ["all copies of the promises", () => factFiles(dir).forEach(spoilFactFile), ["promises"]],
    ["both files of promises gone", () => factFiles(dir).forEach((path) => rmSync(path)), ["promises"]],
    [
      "an old copy of the promises",
      () => factFiles(dir).forEach((path) => cpSync(path.replace(dir, join(root, "old")), path)),
      ["promises"],
    ],
    ["an old copy of the log", () => putBack(join(root, "old", "log"), join(dir, "log")), ["object"]],
    ["the objects gone", () => rmSync(`${dir}/objects`, { recursive: true }), ["manifest", "turns"]],
    ["a slot of the high-water mark", () => flipByte(`${dir}/high-water`, 10), ["high-water"]],
    ["the high-water mark gone", () => rmSync(`${dir}/high-water`), ["high-water"]],
    ["a shard of the index", () => flipIndex(dir, { ensemble: "demo", key: "key 17", part: "shard" }), ["tree"]],
    ["a parity of the index", () => flipIndex(dir, { ensemble: "demo", key: "key 17", part: "parity" }), ["tree"]],
    ["a chunk of the index", () => flipIndex(dir, { ensemble: "demo", key: "key 17", part: "chunk" }), ["tree"]],
    ["a row, sealed", () => flipIndex(dir, { ensemble: "demo", key: "key 17", part: "row" }), ["tree"]],
    ["an object", () => flipObjects(dir, "demo", ["key 17"]), ["object"]],
  ];

  it.each(damages)("finds %s, and changes nothing", async (_, damage, wanted) => {
    await damage();
    const before = fingerprint(dir);
    const { code, report: found, parts } = await report();
    expect({ code, sound: found.sound }).toEqual({ code: 1, sound: false });
    expect(parts).toEqual(expect.arrayContaining([...wanted]));
    const shown = await run(dir);
    expect(shown.out).toContain(found.findings[0]?.what);
    expect(shown.err).toMatch(/\(CORRUPT\)\n$/);
    expect(fingerprint(dir)).toBe(before);
  });

  it("names the key that is damaged, and no other", async () => {
    await flipObjects(dir, "demo", ["key 17", "key 200"]);
    const { report: found } = await report();
    expect(found.findings.map(({ where }) => where).sort()).toEqual(['demo: key "key 17"', 'demo: key "key 200"']);
    expect(found.findings[0]?.what).toMatch(/checksum/);
  });

  it("finds in tables what it finds in LevelDB's log", async () => {
    await compact(dir);
    expect((await report()).code).toBe(0);
    await flipIndex(dir, { ensemble: "demo", key: "key 17", part: "shard" });
    await compact(dir);
    expect((await report()).parts).toEqual(["tree"]);
  });

  it("cannot be used for what is no data directory (exit code 2)", async () => {
    mkdirSync(join(root, "empty"));
    expect(await run(join(root, "empty"), "--json")).toMatchObject({ code: 2, out: "" });
    expect((await run(join(root, "nowhere"))).err).toMatch(/is not the data directory of a node/);
    expect((await run(join(dir, "facts.a"))).err).toMatch(/is not the data directory of a node/);
    expect((await run()).code).toBe(2);
  });

  it("leaves nothing behind in the temporary directory", async () => {
    // One of its own: other tests verify at the same time.
    const temporary = mkdtempSync(join(root, "temporary-"));
    vi.stubEnv("TMPDIR", temporary);
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(tmpdir()).toBe(temporary);
    await run(dir);
    flipByte(await tableFile(dir), 5000);
    await run(dir);
    expect(readdirSync(temporary)).toEqual([]);
  });
});

describe("quorate dump", () => {
  it.each<[string, () => unknown]>([
    ["a damaged object", () => flipObjects(dir, "demo", ["key 17"])],
    ["a log that is cut", () => truncateSync(killedLog(), tailAt() + 9000)],
  ])("writes the rest and fails if it leaves keys out: %s", async (_, damage) => {
    await damage();
    const file = join(root, "rest.backup");
    const { code, out, err } = await quorate("dump", dir, "--out", file, "--json");
    const { entries } = JSON.parse(out) as { entries: number };
    expect(entries).toBeGreaterThan(0);
    expect(entries).toBeLessThan(keys.length);
    expect([code, err]).toEqual([1, expect.stringContaining("CORRUPT")]);
    await (await openBackup(file)).close();
  });

  it("has all keys from the log if the stored index is gone, and fails because nothing proves that", async () => {
    rmSync(`${dir}/objects`, { recursive: true });
    const { code, out, err } = await quorate("dump", dir, "--out", join(root, "rebuilt.backup"), "--json");
    expect([code, JSON.parse(out), err]).toMatchObject([
      1,
      { entries: keys.length },
      expect.stringContaining("CORRUPT"),
    ]);
  });

  it("has the keys that are only in the log", async () => {
    killedLog();
    const { code, out } = await quorate("dump", dir, "--out", join(root, "log.backup"), "--json");
    expect([code, JSON.parse(out)]).toMatchObject([0, { entries: keys.length }]);
  });

  it("succeeds if only a copy of the promises is damaged", async () => {
    flipByte(`${dir}/facts.a`, 40);
    expect((await quorate("dump", dir, "--out", join(root, "all.backup"))).code).toBe(0);
  });
});

/** In processes of their own: the lock is one between processes. */
describe("a directory in use", () => {
  it("is refused while a node has it, by the built command", async () => {
    const store = make(dir);
    await store.open();
    const ran = await new Promise<Ran>((resolve) => {
      execFile(process.execPath, [main, "verify", dir, "--json"], (error, out, err) => {
        resolve({ code: error === null ? 0 : Number(error.code), out, err });
      });
    });
    expect(ran).toMatchObject({ code: 1, out: "" });
    expect(JSON.parse(ran.err)).toMatchObject({
      error: { code: "LOCKED", message: expect.stringContaining(`process ${process.pid}`) as string },
    });
    await store.persist(makeBatch({ objects: [["demo", makeObject("after", "verify")]] }));
    await store.close();
    expect((await report()).code).toBe(0);
  });
});

describe("the progress bar", () => {
  it("shows how far it is, now and then, and goes", () => {
    let [text, nowMs] = ["", 0];
    const bar = new ProgressBar(
      (more) => (text += more),
      () => nowMs,
    );
    bar.show("tables", 0);
    bar.show("tables", 0.4);
    nowMs = 200;
    bar.show("objects", 0.5);
    bar.end();
    expect(text.split("\r\u001b[K")).toEqual([
      "",
      "[------------------------------]   0 % tables",
      "[###############---------------]  50 % objects",
      "",
    ]);
  });

  it("is drawn on a terminal only", async () => {
    let err = "";
    const refuse = (): never => {
      throw new Error("no");
    };
    const terminal = { out: () => undefined, err: (text: string) => void (err += text), env: {}, isInteractive: true };
    await runCli(["verify", dir], "0", terminal, { connect: refuse, startNode: refuse, up: refuse });
    expect(err).toContain("% tables");
    expect((await run(dir)).err).toBe("");
  });
});
