// @module-tag slow
/** Each finding of the offline check, and each item of a dump. test/cli/commands/verify.e2e.test.ts has the commands around them. */
import { appendFileSync, cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { userKeyOf } from "#protocol/operations/stored-key";
import { initialFact } from "#protocol/consensus/fact";
import { commitRecordKey, encodeCommitRecord } from "#protocol/operations/commit";
import { encodeReading, expiryClockKey, withExpiry } from "#protocol/operations/expiry";
import { lockKey, toJsonBytes } from "#protocol/operations/lock";
import { openStorage } from "#services/node/open-stores";
import { findLosses, readDirectory } from "#services/storage/check/dump";
import type { Finding } from "#services/storage/check/findings";
import { checkPromises } from "#services/storage/check/promises";
import { checkStore, describeNonStore, isStore } from "#services/storage/check/store-check";
import { checkTrees } from "#services/storage/check/trees";
import { sourceOf } from "#services/storage/check/source";
import { lockForReading } from "#services/storage/lock/directory-lock";
import { isOpenInProcess } from "#services/storage/lock/file-lock";
import { MetadataFile } from "#services/storage/metadata/metadata-file";
import { contentHash } from "#services/storage/objects/content-hash";
import { checkpointName } from "#services/storage/snapshot/checkpoint";
import { chunkName } from "#services/storage/snapshot/chunks";
import { shardKey } from "#services/storage/snapshot/stripes";
import { copyOf } from "#test/releases/fixtures";
import { type BatchParts, makeBatch, makeObject, makeRecord } from "#test/support/suites/storage-parts";
import { flipByte, flipObjects, logFile, tableFile, walFile } from "#test/support/damage";
import { many, spoil, StoreRig } from "../rigs.ts";
import { collect, flip, tempDir, unsyncedFiles } from "../trace.ts";

const shown = (findings: readonly Finding[]): string[] => findings.map(({ part, severity }) => `${part} ${severity}`);

/** The check of a disk in memory, without LevelDB's files. */
async function checkRig(rig: StoreRig) {
  rig.memory.cutOff();
  const [disk, findings, shares] = [rig.memory.attach(), [] as Finding[], [] as number[]];
  await disk.lock();
  const report = (finding: Finding): void => void findings.push(finding);
  const promises = await checkPromises(disk.files, "memory", report);
  const db = rig.trace.database((await disk.openDatabase(true, false)).db);
  const source = await sourceOf(disk.files, "memory", db, promises);
  let trees;
  const steps = await rig.trace.of(async () => {
    trees = await checkTrees(source, report, (share) => shares.push(share));
  });
  return { promises, trees, findings: shown(findings), shares, steps };
}

describe("the check of promises, trees and objects", () => {
  it("counts, yields, and reports its progress", async () => {
    const rig = await StoreRig.with({ k: "1" });
    await rig.put({ ...many(298, "v".repeat(1000)), gone: null }, "b").then(() => rig.store.close());
    const { trees, findings, shares, steps } = await checkRig(rig);
    expect(trees).toMatchObject({ closedCleanly: true, ensembles: 2, segments: 300, objects: 300, tombstones: 1 });
    expect([findings, new Set(steps)]).toEqual([[], new Set(["pause"])]);
    expect(shares).toEqual([expect.closeTo(0.83, 1), 1]);
  });

  const remove = (rig: StoreRig, ...files: string[]) => files.map((name) => rig.memory.files.delete(`memory/${name}`));

  const spoilShards = ({ memory }: StoreRig, name: Buffer, ...shards: number[]) =>
    shards.forEach((shard) => spoil(memory, shardKey(shard, name).toString("latin1"), 5));
  const chunk = chunkName("delta", 0);
  const flipInLog = (rig: StoreRig, text: string) =>
    flip(rig.file("log/000001.wal"), rig.file("log/000001.wal").indexOf(text));

  it.each<[string, (rig: StoreRig) => unknown, string[]]>([
    ["an object", (rig) => flipInLog(rig, "value"), ["object damage"]],
    ["a missing log file", (rig) => remove(rig, "log/000001.wal"), ["log damage", "object damage"]],
    ["an empty log file", (rig) => rig.cutLog(1, 0), ["log damage", "object damage"]],
    ["the header of an old frame", (rig) => flip(rig.file("log/000001.wal"), 9), ["log note"]],
    ["the index of the last old frame", (rig) => flipInLog(rig, "key"), ["log note"]],
    ["a shard", (rig) => spoilShards(rig, chunk, 0), ["tree damage"]],
    ["a parity", (rig) => spoilShards(rig, chunk, 4), ["tree damage"]],
    ["a chunk that the log restores", (rig) => spoilShards(rig, chunk, 0, 1), ["tree damage"]],
    [
      "a chunk that is lost for good",
      (rig) => (spoilShards(rig, chunk, 0, 1), flipInLog(rig, "key")),
      ["tree damage", "tree damage", "log note"],
    ],
    ["a shard of the checkpoint", (rig) => spoilShards(rig, checkpointName, 0), ["tree damage"]],
    ["the checkpoint, without blaming each tree", (rig) => spoilShards(rig, checkpointName, 0, 1), []],
    ["a slot of the mark", (rig) => flip(rig.file("high-water"), 9), ["high-water damage"]],
    ["a missing mark", (rig) => remove(rig, "high-water"), ["high-water damage"]],
    ["a copy of the promises", (rig) => flip(rig.file("facts.a"), 40), ["promises damage"]],
    ["nothing without promises and mark", (rig) => remove(rig, "facts.a", "facts.b", "high-water"), []],
  ])("finds %s", async (_, damage, findings) => {
    const rig = await StoreRig.with({ key: "value" });
    await rig.store.close();
    damage(rig);
    expect((await checkRig(rig)).findings).toEqual(findings);
  });

  it("tells promises that are one save behind from those that were put back, or cannot be read", async () => {
    const rig = await StoreRig.with();
    const old = Buffer.from(rig.file("facts.a"));
    await rig.persist({ records: { "a/n1": makeRecord(2) } });
    old.copy(rig.file("facts.b"));
    expect(await checkRig(rig)).toMatchObject({ findings: ["promises note"], promises: { generation: 3 } });
    old.copy(rig.file("facts.a"));
    expect((await checkRig(rig)).findings).toEqual(["promises damage"]);
    rig.memory.cutOff();
    const disk = rig.memory.attach();
    await disk.lock();
    const file = new MetadataFile(disk.files, "memory");
    await file.load().then(() => file.save(Buffer.of(0, 6)));
    expect(await checkRig(rig)).toMatchObject({ findings: ["promises damage"], promises: { metadata: undefined } });
    for (const name of ["facts.a", "facts.b"]) rig.file(name).fill(0);
    expect(await checkRig(rig)).toMatchObject({ findings: { length: 5 }, promises: { isKnown: true } });
  });
});

/** A directory with these batches, after a clean stop, and a copy of it as a kill leaves it. */
async function written(...batches: BatchParts[]) {
  const [dir, killed] = [tempDir(), tempDir()];
  const store = openStorage({ dir, backend: "level", cluster: "c1", node: "n1", files: unsyncedFiles });
  await store.open();
  for (const parts of batches) await store.persist(makeBatch(parts));
  cpSync(dir, killed, { recursive: true });
  await store.close();
  return { dir, killed };
}

const oneKey: BatchParts = { records: { "a/n1": makeRecord(1) }, objects: [["a", makeObject("k", "value")]] };

/** Runs `work`, which must leave no temporary file and no lock. */
async function withoutTraces<T>(dir: string, work: () => Promise<T>): Promise<T> {
  const temp = tempDir();
  vi.stubEnv("TMPDIR", temp);
  onTestFinished(() => void vi.unstubAllEnvs());
  const result = await work();
  expect([readdirSync(temp), isOpenInProcess(`${dir}/owner.lock`)]).toEqual([[], false]);
  await (await lockForReading(dir)).release();
  return result;
}

describe("the check of a directory", () => {
  it("counts its files, and notes an untrusted peer", async () => {
    const { dir } = await written(oneKey, { records: { "b/n1": makeRecord(1, false) } });
    const onProgress = vi.fn();
    const report = await withoutTraces(dir, () => checkStore(dir, { onProgress }));
    const bytes = readFileSync(await tableFile(dir)).length + readFileSync(walFile(dir)).length;
    expect(report).toMatchObject({ sound: true, closedCleanly: true, counts: { tables: 1, logs: 2, bytes, turn: 1 } });
    expect([shown(report.findings), onProgress.mock.calls.join()]).toEqual([
      ["turns note"],
      "tables,1,trees and objects,1",
    ]);
    const paths = [dir, `${dir}/log`, `${dir}/facts.a`];
    expect(await Promise.all(paths.map((path) => isStore(path)))).toEqual([true, false, false]);
    await expect(isStore("x".repeat(5000))).rejects.toThrow("ENAMETOOLONG");
  });

  const remove = (dir: string, ...files: string[]) => files.forEach((name) => rmSync(`${dir}/${name}`));
  const lost = ["turns damage"];

  it.each<[string, "dir" | "killed", (dir: string) => unknown, string[]]>([
    ["the index of a table", "dir", async (dir) => flipByte(await tableFile(dir), -60), ["table damage"]],
    ["an empty table", "dir", async (dir) => writeFileSync(await tableFile(dir), ""), ["table damage", ...lost]],
    [
      "a missing table",
      "dir",
      async (dir) => rmSync(await tableFile(dir)),
      ["manifest damage", "table damage", ...lost],
    ],
    ["CURRENT", "dir", (dir) => remove(dir, "objects/CURRENT"), ["manifest damage", "manifest damage"]],
    [
      "a cut log",
      "killed",
      async (dir) => appendFileSync(await logFile(dir), Buffer.of(0, 0, 0, 0, 9, 0, 1)),
      ["log note"],
    ],
    [
      "a bad log",
      "killed",
      async (dir) => appendFileSync(await logFile(dir), Buffer.of(0, 0, 0, 0, 0, 0, 1)),
      ["log damage"],
    ],
    [
      "a frame",
      "killed",
      (dir) => flipByte(walFile(dir), readFileSync(walFile(dir)).indexOf("value")),
      ["log damage", "object damage"],
    ],
    [
      "a torn turn",
      "killed",
      (dir) => (flipByte(walFile(dir), 50), remove(dir, "high-water")),
      ["high-water damage", "turns note"],
    ],
    ["no lock file", "killed", (dir) => remove(dir, "owner.lock", "objects/LOCK"), ["manifest note"]],
    ["lost promises", "killed", (dir) => remove(dir, "facts.a", "facts.b", "high-water"), ["promises damage"]],
    ["only a mark", "killed", (dir) => remove(dir, "facts.a", "facts.b", "log/000001.wal"), ["promises damage"]],
    [
      "a first start",
      "killed",
      (dir) => remove(dir, "facts.a", "facts.b", "high-water", "log/000001.wal", "objects/CURRENT"),
      ["promises note"],
    ],
  ])("finds %s", async (_, which, damage, findings) => {
    const dir = (await written(oneKey))[which];
    await damage(dir);
    const report = await checkStore(dir);
    expect([shown(report.findings), report.closedCleanly]).toEqual([findings, false]);
  });

  it("says why a path is no data directory", async () => {
    const root = tempDir();
    mkdirSync(`${root}/a`);
    cpSync((await written(oneKey)).dir, `${root}/n1`, { recursive: true });
    const reasons = await Promise.all(["", "/none", "/a", "/n1/facts.a"].map((path) => describeNonStore(root + path)));
    expect(reasons.map((reason) => reason.split(" is not the data directory of a node")[1])).toEqual([
      `, but ${root}/n1 is`,
      ": the path does not exist",
      "",
      "",
    ]);
  });

  it("notes an earlier format, and refuses another backend", async () => {
    for (const format of ["format-2", "format-3", "format-5"]) {
      const { findings, closedCleanly, counts } = await checkStore(copyOf(format));
      expect([shown(findings), closedCleanly, counts.objects > 0]).toEqual([["promises note"], true, true]);
    }
    const dir = tempDir();
    mkdirSync(`${dir}/backend/data`, { recursive: true });
    await expect(checkStore(dir)).rejects.toThrow("a backend of your own");
  });
});

describe("a dump", () => {
  const dump = (dir: string) =>
    withoutTraces(dir, async () => {
      const directory = await readDirectory(dir);
      const items = await collect(directory.read());
      await directory.close();
      return items.map((item) => ("value" in item ? { ...item, value: String(Buffer.from(item.value)) } : item));
    });
  const alone = (epoch: number, trusted = true) => ({
    ...makeRecord(epoch, trusted),
    fact: { ...initialFact(["n1"]), epoch: 2 },
  });
  const objectsOf = (values: Record<string, Uint8Array | null>): NonNullable<BatchParts["objects"]> =>
    Object.entries(values).map(([key, value]) => [
      "a",
      { ...makeObject(key, ""), value, hash: contentHash(key, "1.1", value) },
    ]);
  const value = Buffer.from("v");
  const expiring = (stamp: number | undefined, session = "") =>
    withExpiry({ ttlMs: 500, session, sessionTtlMs: session === "" ? 0 : 3000, stamp }, value);

  it("has values, remaining times and counters, also from the log, but no locks or entries of sessions", async () => {
    const objects = objectsOf({
      ...{ [expiryClockKey]: encodeReading(1000), [lockKey("counter", "c")]: toJsonBytes({ count: 3 }) },
      ...{ [lockKey("lock", "l")]: toJsonBytes({}), deleted: null, removed: value, bound: expiring(900, "s") },
      ...{ a: value, b: expiring(900), c: expiring(100), d: expiring(1100), e: expiring(undefined) },
    });
    const { dir, killed } = await written({ records: { "a/n1": alone(3) }, objects }, { removed: [["a", "removed"]] });
    const items = [
      ...[
        { ensemble: "a", members: ["n1"], epoch: 3 },
        { counter: "c", count: 3 },
        { key: "a", value: "v" },
      ],
      ...Object.entries({ b: 400, c: 1, d: 500, e: 500 }).map(([key, ttlMs]) => ({ key, value: "v", ttlMs })),
    ];
    expect([await dump(dir), await dump(killed)]).toEqual([items, items]);
  });

  it("names a damaged key, and takes no recorded write for it, or for a key of the same version", async () => {
    const writes = ["bad", "same"].map((key) => ({ key, value: Buffer.from("recorded"), version: "1.1" }));
    const record = encodeCommitRecord([...writes, { key: "gone", value: null, version: "1.1" }]);
    const objects = objectsOf({ [commitRecordKey]: record, bad: value, same: value });
    const { dir } = await written({ records: { "a/n1": alone(1) }, objects });
    await flipObjects(dir, "a", ["bad"]);
    expect(await dump(dir)).toMatchObject([{ epoch: 2 }, { damaged: 'a: key "bad"' }, { key: "same", value: "v" }]);
    flipByte(`${dir}/facts.a`, 40);
    flipByte(`${dir}/high-water`, 9);
    expect(shown(await findLosses(dir))).toEqual(["object damage"]);
  });

  it("warns of what the node lacks, and skips the root and the copy of a removed member", async () => {
    const state = {
      members: { nodes: ["n1", "n4"].map((name) => ({ name, incarnation: 1 })), access: [{ user: "u" }] },
      ensembles: ["root", "a", "elsewhere"].map((name) => ({ name, deleted: false, vsn: { epoch: 0, seq: 0 } })),
      removed: [],
    };
    const left = (trusted: boolean) => ({ ...makeRecord(1, trusted), fact: { ...initialFact(["n2"]), leader: "n2" } });
    const records = { "root/n1": alone(1), "a/n1": alone(1, false), "left/n1": left(false), "leaving/n1": left(true) };
    const { dir } = await written({ records, manager: Buffer.from(JSON.stringify({ manager: { state } })) });
    expect((await dump(dir)).map((item) => Object.values(item)[0])).toEqual(
      [/^a$/, /keys of a/, /^leaving$/, /ensemble elsewhere/, /only n4, n2$/].map((text) =>
        expect.stringMatching(text),
      ),
    );
  });

  it("refuses a directory without readable promises, and releases it", async () => {
    const dir = tempDir();
    await expect(readDirectory(dir)).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
    writeFileSync(`${dir}/facts.a`, "bad");
    await withoutTraces(dir, () => expect(readDirectory(dir)).rejects.toMatchObject({ code: "CORRUPT" }));
  });

  it.each(["format-2", "format-3", "format-5"])("reads the keys of %s as users wrote them", async (format) => {
    const keys = (await dump(copyOf(format))).flatMap((item) => ("key" in item ? [userKeyOf(item.key)] : []));
    expect(keys).toEqual(expect.arrayContaining(format === "format-3" ? ["text"] : ["text", "\u0000first"]));
  });
});
