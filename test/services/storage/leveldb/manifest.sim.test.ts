/** LevelDB takes some damage of its manifest for a torn write. It then opens an earlier version, and deletes the newer tables. */
import { readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { expect, it } from "vitest";
import { openReadCopy } from "#services/storage/check/read-copy";
import { nodeFiles } from "#services/storage/disk/node-files";
import { openDb, openLevel } from "#services/storage/leveldb/open";
import { flipByte, putBack } from "#test/support/damage";
import { sized } from "#test/support/short-run";
import { tempDir } from "../trace.ts";

const keys = ["first", "second", "logged"].map((key) => Buffer.from(key));
const named = (dir: string, pattern: RegExp) => `${dir}/${readdirSync(dir).find((name) => pattern.test(name))}`;

/** Writes two tables, each with its own record in the manifest, and a log. `beforeFlush` is the log that became the second table. */
async function written() {
  const dir = `${tempDir()}/objects`;
  const db = await openLevel(dir, true);
  const flush = () => (db as unknown as { compactRange(a: string, b: string): Promise<void> }).compactRange("~", "~");
  await db.put(keys[0]!, keys[0]!);
  await flush();
  await db.put(keys[1]!, keys[1]!);
  const path = named(dir, /\.log$/);
  const beforeFlush = { path, bytes: readFileSync(path) };
  await flush();
  await db.put(keys[2]!, keys[2]!);
  await db.close();
  return { dir, beforeFlush, manifest: readFileSync(named(dir, /MANIFEST/)) };
}

/** Reads the store as `verify` and `dump` do, and then as a node does. */
async function read(dir: string) {
  const copy = await openReadCopy(nodeFiles, dir, tempDir(), false);
  const copied = keys.map((key) => copy.db.get(key)).join();
  await copy.db.close();
  const { db, lost } = await openDb(nodeFiles, dir, true, async () => "");
  const values = keys.map((key) => db.getSync(key)).join();
  await db.close();
  expect([copied, copy.refused === undefined]).toEqual([values, lost === undefined]);
  return { values, lost };
}

it.each<[string, (path: string, at: number) => void]>([
  ["a flipped bit", (path, at) => flipByte(path, at, 7)],
  ["a truncation", (path, at) => truncateSync(path, at)],
  ["a zeroed end", (path, at) => writeFileSync(path, readFileSync(path).fill(0, at))],
])("reports %s anywhere in the manifest, and loses no record", async (_, damage) => {
  const { dir, manifest } = await written();
  const copy = `${tempDir()}/objects`;
  for (let at = 0; at <= manifest.findLastIndex((byte) => byte !== 0); at += sized(5, 1)) {
    putBack(dir, copy);
    damage(named(copy, /MANIFEST/), at);
    expect(await read(copy), `byte ${at}`).toEqual({ values: keys.join(), lost: expect.any(String) });
  }
});

it("reports a deleted log by its name", async () => {
  const { dir } = await written();
  const log = named(dir, /\.log$/);
  rmSync(log);
  expect(await read(dir)).toEqual({ values: "first,second,", lost: expect.stringContaining(log.slice(-10)) });
});

it("takes a torn last record for no damage, because the log that it replaces still exists", async () => {
  const { dir, beforeFlush, manifest } = await written();
  writeFileSync(beforeFlush.path, beforeFlush.bytes);
  truncateSync(named(dir, /MANIFEST/), manifest.length - 5);
  expect(await read(dir)).toEqual({ values: keys.join(), lost: undefined });
});
