// @module-tag slow
/** The migrations under failures and damage. Source: docs/operations/UPGRADING.md. */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { checkStore } from "#services/storage/check/store-check";
import { openLevel } from "#services/storage/leveldb/open";
import { nodeFiles } from "#services/storage/disk/node-files";
import { objectKeyOf } from "#services/storage/objects/object-codec";
import { MetadataFile } from "#services/storage/metadata/metadata-file";
import { segmentKey } from "#services/storage/format-5/segments";
import { DiskSpace } from "#services/storage/space/disk-space";
import { segmentOf } from "#services/storage/tree/shape";
import {
  cutFile,
  factFiles,
  flipByte,
  flipIn,
  flipObjects,
  flipSegment,
  logFile,
  removeCurrent,
  spoilFactFile,
  tableFile,
  walFile,
  withObjects,
} from "#test/support/damage";
import { LmdbLevel } from "#test/support/lmdb-level";
import { VirtualClock } from "#test/support/virtual-clock";
import { fingerprint } from "#test/support/fingerprint";
import { copyOf, factsOf, offline, scratch } from "./fixtures.ts";
import { expectMigrated, filesIn, opened, original, storeAt, versions, watched, whole } from "./migrating.ts";

it("keeps the old data as a directory of format 2, logs, and migrates once", async () => {
  const dir = copyOf("format-2");
  const said: string[] = [];
  const more = { restartWaitMs: 5000, onEvent: ({ what }: { what: string }) => void said.push(what) };
  expect(await opened(dir, more)).toMatchObject({ ...whole, restartWaitMs: 5000 });
  expect(said).toEqual([
    expect.stringContaining("from format 2 to format 6"),
    expect.stringMatching(/^migrated (\d+) of \1 objects$/),
    expect.stringContaining(`remove the old data in ${dir}/format-2`),
  ]);
  await expectMigrated(dir);
  rmSync(join(dir, "format-2"), { recursive: true });
  expect(await opened(dir, more)).toMatchObject(whole);
  expect(said).toHaveLength(3);
});

it("refuses to start after a rollback, in which the old version may have acknowledged writes", async () => {
  const dir = copyOf("format-2");
  await expectMigrated(dir);
  // Every election of the old version saves a promise.
  const rolledBack = new MetadataFile(nodeFiles, join(dir, "format-2"));
  await rolledBack.save((await rolledBack.load()).blob!);
  await rolledBack.close();
  await expect(opened(dir)).rejects.toMatchObject({
    code: "CONFIG",
    message: expect.stringContaining("has been used"),
  });
  rmSync(join(dir, "format-2"), { recursive: true });
  expect(await opened(dir)).toMatchObject(whole);
});

it("does not replace the old data of an earlier migration", async () => {
  const dir = copyOf("format-2");
  cpSync(original, join(dir, "format-2"), { recursive: true });
  expect(await opened(dir)).toMatchObject(whole);
  for (const name of ["format-2", "format-2.2"]) expect(filesIn(join(dir, name))).toEqual(filesIn(original));
});

it("gives its space back when it fails, and has changed nothing then", async () => {
  const dir = copyOf("format-2");
  const files = watched((step) => {
    if (step.includes("/old/ring")) throw new Error("ENOSPC: no space left on device");
  });
  await expect(storeAt(dir, { files }).open()).rejects.toThrow("the next start completes it");
  expect(existsSync(join(dir, "format-3.tmp"))).toBe(false);
  expect(filesIn(dir)).toEqual(filesIn(original));
});

it("completes if an earlier version has made an empty store in the middle of the swap", async () => {
  const dir = copyOf("format-2");
  const files = watched((step) => {
    if (step.startsWith("rename") && step.endsWith("new/objects")) throw new Error("killed");
  });
  await expect(storeAt(dir, { files }).open()).rejects.toThrow("killed");
  expect(await offline("verify", dir)).toMatchObject({ code: 1, err: expect.stringContaining("start the node") });
  await (await openLevel(join(dir, "objects"), true)).close();
  await expectMigrated(dir);
});

describe("damage of format 2", () => {
  const segment = segmentKey("main", segmentOf("text"));
  const without =
    (...keys: Buffer[]) =>
    async (dir: string) => {
      const db = await openLevel(join(dir, "objects"), false);
      for (const key of keys) await db.del(key);
      await db.close();
    };
  const inLog = async (dir: string) => {
    const log = await logFile(dir);
    flipByte(log, readFileSync(log).indexOf("é漢😀\u0000"));
  };

  it.each<[string, (dir: string) => unknown, object]>([
    [
      "an object",
      (dir) => flipObjects(dir, "main", ["text"]),
      { versions: { ...versions, text: "damaged" }, hasDamage: true },
    ],
    ["a block of the log", inLog, { versions: { ...versions, text: "damaged" }, hasDamage: true }],
    ["a segment", (dir) => flipSegment(dir, "main", "text"), {}],
    ["a missing segment", without(segment), {}],
    ["one file of promises", (dir) => spoilFactFile(join(dir, "facts.a")), {}],
  ])("that the sums account for costs no trust: %s", async (_, damage, differences) => {
    const dir = copyOf("format-2");
    await damage(dir);
    expect((await checkStore(dir)).sound).toBe(false);
    expect(await opened(dir)).toMatchObject({ ...whole, ...differences });
  });

  it.each<[string, (dir: string) => unknown]>([
    ["an object and its segment", without(segment, objectKeyOf("main", "text"))],
    ["an object whose key is mapped", (dir) => flipObjects(dir, "main", ["\u0000first"])],
    ["the end of the log", async (dir) => cutFile(await logFile(dir), 0.5)],
    ["CURRENT", removeCurrent],
    ["the whole object store", (dir) => rmSync(join(dir, "objects"), { recursive: true })],
  ])("that may have lost a write costs trust, for good: %s", async (_, damage) => {
    const dir = copyOf("format-2");
    await damage(dir);
    expect((await checkStore(dir)).sound).toBe(false);
    expect(await opened(dir)).toMatchObject({ trusted: false, distrusted: expect.arrayContaining(["main/n1"]) });
    expect(await opened(dir)).toMatchObject({ trusted: false });
  });
});

describe.each(["format-3", "format-5"])("the migration of %s", (release) => {
  const all = factsOf(release).versions;
  const look = (dir: string, more = {}) => opened(dir, more, all);
  const intact = { ...whole, versions: all };
  const without = (key: string) => ({ versions: { ...all, [key]: "damaged" }, hasDamage: true });
  const valueFile = (dir: string) => join(dir, release === "format-3" ? "values/000001.vlog" : "log/000003.wal");

  it("logs, leaves nothing of the old store, and runs once", async () => {
    const [dir, said] = [copyOf(release), [] as string[]];
    const more = { onEvent: ({ what }: { what: string }) => void said.push(what) };
    expect([await look(dir, more), await look(dir, more)]).toMatchObject([intact, intact]);
    expect(said).toEqual([`migrating ${dir} from ${release.replace("-", " ")} to format 6`, `${dir} has format 6`]);
    const files = Object.entries(filesIn(dir)).filter(([name]) => !name.startsWith("ring"));
    expect(files.flatMap(([name, content]) => (content.includes("second") ? name : []))).toEqual(["log/000001.wal"]);
    expect(readdirSync(dir).filter((name) => /values|new/.test(name))).toEqual([]);
  });

  it.each<[string, (dir: string) => unknown, string | null]>([
    ["an object", (dir) => flipObjects(dir, "main", ["text"]), "text"],
    ["a large value", (dir) => flipByte(valueFile(dir), 30_000), "large"],
    ["the file of a large value", (dir) => rmSync(valueFile(dir)), "large"],
    ["a segment", (dir) => flipSegment(dir, "main", "text"), null],
  ])("keeps the trust, and all other keys, after damage of %s", async (_, damage, key) => {
    const dir = copyOf(release);
    await damage(dir);
    const damaged = async () => (await checkStore(dir)).findings.filter(({ severity }) => severity === "damage");
    const findings = key === null ? [] : [{ where: `main: key "${key}"` }];
    expect(await damaged()).toMatchObject(findings);
    expect(await look(dir)).toMatchObject({ ...intact, ...(key !== null && without(key)) });
    expect(await damaged()).toMatchObject(findings);
  });

  it("revokes the trust, and keeps the objects, if the checkpoint or the batch chain is damaged", async () => {
    const dir = copyOf(release);
    await withObjects(dir, async (db) => {
      const [key] = await db.keys({ gte: Buffer.from(release === "format-3" ? "t" : "k"), limit: 1 }).all();
      await flipIn(db, key!);
    });
    expect((await checkStore(dir)).sound).toBe(false);
    expect([await look(dir), await look(dir)]).toMatchObject([
      { versions: all, trusted: false, distrusted: expect.arrayContaining(["main/n1"]) },
      { versions: all, trusted: false, distrusted: [] },
    ]);
  });

  it("reads and replaces the records of a user's backend", async () => {
    const dir = copyOf(release);
    mkdirSync(join(dir, "backend"));
    const own = new LmdbLevel(join(dir, "backend"));
    await withObjects(dir, async (db) => {
      const puts = (await db.iterator().all()).map(([key, value]) => ({ type: "put" as const, key, value }));
      await own.batch(puts, { keyEncoding: "buffer", valueEncoding: "buffer" });
    });
    await own.close();
    rmSync(join(dir, "objects"), { recursive: true });
    const more = { backend: (location: string) => new LmdbLevel(location) };
    expect([await look(dir, more), await look(dir, more)]).toMatchObject([intact, intact]);
    await own.open();
    const left = await own.iterator({ gte: "5", lt: "~" }).all();
    await own.close();
    expect(left).toEqual([]);
  });
});

describe("the migration of format 5", () => {
  const all = factsOf("format-5").versions;

  it("revokes the trust if the log of a killed node has lost its end", async () => {
    const dir = copyOf("format-5", "killed");
    truncateSync(walFile(dir), 50_000);
    expect((await checkStore(dir)).sound).toBe(false);
    expect(await opened(dir, {}, all)).toMatchObject({ trusted: false, versions: { text: all["text"] } });
  });

  it("verifies the tables of a large store before it reads them", async () => {
    const dir = copyOf("format-5");
    // No release reads these records. They make the store large enough for a start to leave its tables to the scrub.
    await withObjects(dir, (db) => db.put(Buffer.from("z"), Buffer.alloc(17 * 2 ** 20)));
    await withObjects(dir, async () => undefined);
    flipByte(await tableFile(dir), 5000);
    const types: string[] = [];
    const more = { onEvent: ({ type }: { type: string }) => void types.push(type) };
    expect([await opened(dir, more, all), types[0]]).toMatchObject([{ versions: all, trusted: true }, "salvaged"]);
  });
});

it.each([
  ["format-2", { objects: 3, ring: 1 }],
  ["format-3", { objects: 3, values: 1 }],
  ["format-5", { objects: 3, log: 1 }],
])("without room for its copy, the migration of %s says so, and changes nothing", async (release, factors) => {
  const dir = copyOf(release);
  const sizes = Object.entries(factors).flatMap(([folder, factor]) =>
    readdirSync(join(dir, folder)).map((name) => factor * statSync(join(dir, folder, name)).size),
  );
  const size = { freeBytes: sizes.reduce((sum, bytes) => sum + bytes) - 1, totalBytes: 2 ** 30 };
  const space = new DiskSpace({ volume: () => ({ ...size }), clock: new VirtualClock(), reserveBytes: 0 });
  const before = filesIn(dir);
  await expect(storeAt(dir, { space }).open()).rejects.toMatchObject({
    code: "CONFIG",
    message: expect.stringMatching(
      /^the migration of .* needs 1 MiB of free disk space, but 0 MiB .* Nothing was changed/,
    ),
  });
  expect(filesIn(dir)).toEqual(before);
  size.freeBytes += 1;
  const all = factsOf(release).versions;
  expect(await opened(dir, { space }, all)).toMatchObject({ ...whole, versions: all });
});

describe("a refusal", () => {
  it.each([1, 7, 0xffff])("of format %i changes no byte", async (format) => {
    const dir = copyOf("format-3");
    const saveFile = new MetadataFile(nodeFiles, dir);
    const blob = Buffer.from((await saveFile.load()).blob as Uint8Array);
    blob.writeUInt16BE(format);
    await saveFile.save(blob);
    await saveFile.close();
    const before = fingerprint(dir);
    const message = expect.stringContaining(format > 3 ? "a newer version" : "an older version");
    await expect(storeAt(dir).open()).rejects.toMatchObject({ code: "CONFIG", message });
    expect(await offline("verify", dir)).toMatchObject({ err: message });
    expect(await offline("dump", dir, "--out", join(scratch(), "out"))).toMatchObject({ err: message });
    expect(fingerprint(dir)).toBe(before);
  });

  it("of promises that cannot be read changes no byte", async () => {
    const dir = copyOf("format-2");
    factFiles(dir).forEach(spoilFactFile);
    const before = fingerprint(dir);
    await expect(storeAt(dir).open()).rejects.toMatchObject({ code: "CORRUPT" });
    expect(fingerprint(dir)).toBe(before);
  });

  it("of another node's directory comes before the migration", async () => {
    const dir = copyOf("format-2");
    await expect(storeAt(dir, { node: "n2" }).open()).rejects.toThrow("belongs to node n1");
    expect(filesIn(dir)).toEqual(filesIn(original));
  });
});
