// @module-tag slow
/**
 * Damage to the log, to LevelDB and to the other files never goes unnoticed: real files, damaged while nobody has them open. Source:
 * PROTOCOL P8, P18.
 */
import {
  copyFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { beforeEach, describe, expect, it } from "vitest";
import { readFrames } from "#services/storage/log/frame";
import { contentHash } from "#services/storage/objects/content-hash";
import { checkpointName } from "#services/storage/snapshot/checkpoint";
import { shardKey } from "#services/storage/snapshot/stripes";
import { makeBatch, makeObject, makeRecord, shown } from "#test/support/suites/storage-parts";
import { flipByte, flipIn, flipIndex, logFile, putBack, tableFile, walFile, withObjects } from "#test/support/damage";
import {
  compact,
  dir,
  events,
  fill,
  keys,
  look,
  make,
  replaceLog,
  root,
  turns,
  useDirectory,
  valueOf,
} from "./damaged-directory.ts";

useDirectory();

describe("a damaged directory", () => {
  it("is trusted when nothing happened to it", async () => {
    await fill(0, 6);
    await fill(6, turns);
    expect(await look()).toEqual({ reason: undefined, whole: true, record: makeRecord(7) });
    expect(events).toEqual([]);
  });

  it("is distrusted once, and not at each start from then on, when the checkpoint does not verify", async () => {
    await fill(0, turns);
    await withObjects(dir, (db) => flipIn(db, shardKey(0, checkpointName), 20));
    expect(await look()).toMatchObject({ reason: undefined, whole: true });
    for (const shard of [0, 1]) await withObjects(dir, (db) => flipIn(db, shardKey(shard, checkpointName), 20));
    expect((await look()).reason).toMatch(/no checkpoint/);
    expect(await look()).toMatchObject({ reason: undefined, whole: true });
  });

  it.each<[string, () => void]>([
    ["lost its end", () => truncateSync(walFile(dir), 10_000)],
    ["is empty", () => truncateSync(walFile(dir), 0)],
    ["is gone", () => rmSync(`${dir}/log`, { recursive: true })],
  ])("is distrusted when the log %s after a kill", async (_, damage) => {
    await fill(0, turns, "kill");
    damage();
    expect((await look()).reason).toMatch(/lacks turn 12|does not continue/);
  });

  it("knows each key that is lost with the log of a clean stop", async () => {
    await fill(0, turns);
    rmSync(`${dir}/log`, { recursive: true });
    const store = make();
    expect((await store.open()).distrusted.size).toBe(0);
    expect(keys.map((key) => shown(store.read("demo", key)))).toEqual(keys.map(() => "damaged"));
    expect((await store.verify("demo")).toSorted()).toEqual(keys.toSorted());
    await store.close();
  });

  it("replays the turns of a checkpoint that the database has lost, also without the mark", async () => {
    await fill(0, 6);
    await fill(6, turns, "checkpoint and kill");
    truncateSync(await logFile(dir), 100);
    rmSync(`${dir}/high-water`);
    expect(await look()).toMatchObject({ reason: undefined, whole: true });
  });

  it.each(["shard", "chunk"] as const)("loses nothing with a %s of the stored index", async (part) => {
    await fill(0, turns);
    await flipIndex(dir, { ensemble: "demo", key: "k5", part });
    expect(await look()).toMatchObject({ reason: undefined, whole: true });
    expect(events.map(({ type }) => type)).toEqual(["indexRestored"]);
  });

  it("is distrusted, for good, when neither the stored index nor the log names a key", async () => {
    await fill(0, turns);
    await flipIndex(dir, { ensemble: "demo", key: "k3", part: "chunk" });
    flipByte(walFile(dir), readFileSync(walFile(dir)).indexOf("demok3"));
    expect(await look()).toMatchObject({ reason: expect.stringContaining("may lack keys"), whole: false });
    expect(await look()).toMatchObject({ reason: undefined, record: { trusted: false } });
  });

  it.each([
    ["a value in the log", async () => walFile(dir), Buffer.from("k5...."), ["k5"]],
    ["a row in a table", () => tableFile(dir), makeObject("k5", valueOf("k5")).hash.subarray(0, 6), []],
  ])("stays trusted after a flipped bit in %s", async (_, pathOf, bytes, lacking) => {
    await fill(0, turns);
    await compact(true);
    const path = await pathOf();
    flipByte(path, readFileSync(path).indexOf(bytes) + 3);
    const store = make();
    expect((await store.open()).distrusted.size).toBe(0);
    await store.scrub();
    expect(store.hasDamage("demo")).toBe(true);
    await store.close();
    await store.open();
    expect(await store.verify("demo")).toEqual(lacking);
    await store.close();
  });

  describe("whose high-water mark a power cut has left behind", () => {
    beforeEach(async () => {
      await fill(0, 6);
      const mark = readFileSync(`${dir}/high-water`);
      await fill(6, 9);
      await fill(9, turns, "kill");
      writeFileSync(`${dir}/high-water`, mark);
    });

    it("is trusted", async () => {
      expect(await look()).toMatchObject({ reason: undefined, whole: true });
    });

    it("is distrusted if a header in its log is erased", async () => {
      const bytes = readFileSync(walFile(dir));
      const { offset } = [...readFrames(1, bytes)].find(({ turn }) => turn === 10)!;
      writeFileSync(walFile(dir), bytes.fill(0, offset, offset + 36));
      expect((await look()).reason).toMatch(/turn 10 is missing/);
    });

    it("replays the turns of its newest table, if that cannot be read", async () => {
      const tables = readdirSync(`${dir}/objects`).filter((name) => name.endsWith(".ldb"));
      truncateSync(`${dir}/objects/${tables.toSorted().at(-1)}`, 10);
      expect(await look()).toMatchObject({ reason: undefined, whole: true });
      expect(events.map(({ type }) => type)).toContain("salvaged");
    });
  });

  it.each([
    ["body", 1000],
    ["index", 2100],
  ])("takes nothing of a last write whose %s a power cut has torn", async (_, before) => {
    await fill(0, turns - 1);
    const mark = readFileSync(`${dir}/high-water`);
    await fill(turns - 1, turns, "kill");
    writeFileSync(`${dir}/high-water`, mark);
    flipByte(walFile(dir), readFileSync(walFile(dir)).findLastIndex((byte) => byte !== 0) - before);
    const again = make();
    expect([(await again.open()).distrusted.size, shown(again.read("demo", "k11"))]).toEqual([0, "absent"]);
    await again.close();
  });

  it("does not take a frame inside a value for one of its own", async () => {
    await fill(0, turns, "kill");
    const value = readFileSync(walFile(dir)).subarray(0, 30_000);
    rmSync(dir, { recursive: true });
    const store = make();
    await store.open();
    const object = { ...makeObject("copy", ""), value, hash: contentHash("copy", "1.1", value) };
    cpSync(dir, `${root}/cut`, { recursive: true });
    await store.persist(makeBatch({ objects: [["demo", object]] }));
    writeFileSync(walFile(`${root}/cut`), readFileSync(walFile(dir)).fill(0, 36, 72));
    await store.close();
    const again = make(`${root}/cut`);
    await again.open();
    expect(again.topHash("demo")).toEqual(new Uint8Array(16));
    await again.close();
  });

  it("does not believe a clean stop that is not the last (a marker that came back)", async () => {
    await fill(0, 6);
    await fill(6, turns, "kill");
    writeFileSync(`${dir}/closed`, "");
    expect(await look()).toMatchObject({ reason: undefined, whole: true });
  });

  it.each(["CURRENT", "MANIFEST"])("is salvaged without %s, and proved whole by the log and the sums", async (name) => {
    await fill(0, turns);
    const file = readdirSync(`${dir}/objects`).find((found) => found.startsWith(name));
    rmSync(`${dir}/objects/${file}`);
    expect(await look()).toEqual({ reason: undefined, whole: true, record: makeRecord(1) });
    expect(existsSync(`${dir}/objects.damaged`)).toBe(true);
  });

  it.each<[string, () => unknown]>([
    ["a table is", async () => rmSync(await tableFile(dir))],
    ["the objects are", () => rmSync(`${dir}/objects`, { recursive: true })],
  ])("is distrusted when %s gone", async (_, damage) => {
    await fill(0, turns);
    await compact(false);
    await damage();
    expect(await look()).toMatchObject({ reason: expect.stringContaining("no checkpoint"), whole: true });
  });

  it("is distrusted when an empty store stands in the place of the objects", async () => {
    await fill(0, turns);
    await replaceLog();
    rmSync(`${dir}/objects`, { recursive: true });
    const other = make(`${root}/other`);
    await other.open();
    await other.close();
    cpSync(`${root}/other/objects`, `${dir}/objects`, { recursive: true });
    expect((await look()).reason).toMatch(/turn/);
  });

  it("is distrusted when the objects were put back from a copy that the log no longer continues", async () => {
    await fill(0, 6);
    cpSync(`${dir}/objects`, `${root}/old`, { recursive: true });
    await fill(6, turns);
    putBack(`${root}/old`, `${dir}/objects`);
    expect(await look()).toMatchObject({ reason: undefined, whole: true });
    await replaceLog();
    putBack(`${root}/old`, `${dir}/objects`);
    rmSync(`${dir}/high-water`);
    expect((await look()).reason).toMatch(/ends at turn 6/);
  });

  it("is distrusted when the objects are another history's, even a longer one", async () => {
    await fill(0, 6);
    cpSync(dir, `${root}/fork`, { recursive: true });
    const fork = make(`${root}/fork`);
    await fork.open();
    for (let at = 0; at < 20; at++)
      await fork.persist(makeBatch({ objects: [["demo", makeObject("k0", valueOf("k0"), 2, at)]] }));
    await fork.close();
    await fill(6, turns);
    rmSync(`${dir}/objects`, { recursive: true });
    cpSync(`${root}/fork/objects`, `${dir}/objects`, { recursive: true });
    expect((await look()).reason).toMatch(/another's, or a copy|does not continue/);
  });

  it("refuses promises that were put back from an old copy (CORRUPT)", async () => {
    await fill(0, 6);
    for (const name of ["facts.a", "facts.b"]) copyFileSync(`${dir}/${name}`, `${root}/${name}`);
    await fill(6, turns);
    for (const name of ["facts.a", "facts.b"]) copyFileSync(`${root}/${name}`, `${dir}/${name}`);
    await expect(look()).rejects.toMatchObject({ code: "CORRUPT" });
  });

  it("refuses to start without its promises (CORRUPT, P18)", async () => {
    await fill(0, turns);
    rmSync(`${dir}/facts.a`);
    rmSync(`${dir}/facts.b`);
    await expect(look()).rejects.toMatchObject({ code: "CORRUPT" });
    rmSync(`${dir}/high-water`);
    await expect(look()).rejects.toMatchObject({ code: "CORRUPT" });
  });

  it("says which copy of the promises was damaged, and goes on", async () => {
    await fill(0, turns);
    const bytes = readFileSync(`${dir}/facts.a`);
    bytes[40] = (bytes[40] ?? 0) ^ 1;
    writeFileSync(`${dir}/facts.a`, bytes);
    expect(await look()).toEqual({ reason: undefined, whole: true, record: makeRecord(1) });
    expect(events).toEqual([{ type: "copyDamaged", what: `copy 1 in ${dir}/facts.a does not verify` }]);
  });

  it("works on without its high-water mark", async () => {
    await fill(0, 6);
    rmSync(`${dir}/high-water`);
    await fill(6, turns);
    expect((await look()).reason).toBeUndefined();
  });

  it("opens again after a first start that was stopped before it ended", async () => {
    const store = make();
    await store.open();
    await store.close();
    for (const name of ["facts.a", "facts.b", "high-water"]) rmSync(`${dir}/${name}`);
    const again = make();
    expect((await again.open()).distrusted.size).toBe(0);
    await again.close();
    expect((await look()).reason).toBeUndefined();
  });
});
