/** A data directory for each test, with ways to fill it and to look at it after damage. */
import { cpSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect } from "vitest";
import { Level } from "level";
import { openStorage } from "#services/node/open-stores";
import type { StorageEvent, Tuning } from "#services/storage/storage-options";
import { makeBatch, makeObject, makeRecord, shown } from "#test/support/suites/storage-parts";
import { unsyncedFiles } from "./trace.ts";

export const turns = 12;
export const keys = Array.from({ length: turns }, (_, at) => `k${at}`);
export const valueOf = (key: string): string => key.padEnd(2000, ".");

export let root: string;
export let dir: string;
export let events: StorageEvent[];

export function make(at = dir, tuning: Partial<Tuning> = {}) {
  return openStorage({
    dir: at,
    backend: "level",
    files: unsyncedFiles,
    cluster: "c1",
    node: "n1",
    tuning,
    onEvent: (event) => events.push(event),
  });
}

/** Writes one key in each turn. After a kill only the log has these turns, and after a checkpoint LevelDB's own log has their rows. */
export async function fill(from: number, to: number, stop: "close" | "kill" | "checkpoint and kill" = "close") {
  const store = make();
  await store.open();
  for (const key of keys.slice(from, to)) {
    await store.persist(
      makeBatch({ records: { "demo/n1": makeRecord(from + 1) }, objects: [["demo", makeObject(key, valueOf(key))]] }),
    );
  }
  if (stop === "checkpoint and kill") await store.checkpoint();
  if (stop !== "close") cpSync(dir, `${root}/killed`, { recursive: true });
  await store.close();
  if (stop === "close") return;
  rmSync(dir, { recursive: true });
  renameSync(`${root}/killed`, dir);
}

/** Writes all keys again into small log files, so that the earlier files are removed. */
export async function replaceLog(): Promise<void> {
  const store = make(dir, { checkpointBytes: 4000 });
  await store.open();
  for (const seq of [2, 3]) {
    await store.persist(makeBatch({ objects: keys.map((key) => ["demo", makeObject(key, valueOf(key), 1, seq)]) }));
    await store.checkpoint();
  }
  await store.close();
}

/** Opens, reads all, closes. A value that is returned must be the right one. */
export async function look(at = dir) {
  const store = make(at);
  const report = await store.open();
  const shownKeys = keys.map((key) => shown(store.read("demo", key)));
  shownKeys.forEach((value, index) =>
    expect(["absent", "damaged", `=${valueOf(keys[index] as string)}`]).toContain(value),
  );
  const record = store.record("demo/n1");
  await store.close();
  return {
    reason: report.distrusted.get("demo/n1"),
    whole: shownKeys.every((value) => value?.startsWith("=")),
    record,
  };
}

/** Moves everything from LevelDB's log into a table. A kill would have left no marker of a clean stop. */
export async function compact(asKilled: boolean): Promise<void> {
  const db = new Level<Buffer, Buffer>(`${dir}/objects`, {
    keyEncoding: "buffer",
    valueEncoding: "buffer",
    compression: false,
  });
  await db.open();
  if (asKilled) rmSync(`${dir}/closed`, { force: true });
  const compacting = db as unknown as { compactRange(start: Buffer, end: Buffer): Promise<void> };
  await compacting.compactRange(Buffer.from([0]), Buffer.from([255]));
  await db.close();
}

/** Gives each test of the file a new `root`, `dir` and `events`. */
export function useDirectory(): void {
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "quorate-damage-"));
    dir = `${root}/data`;
    events = [];
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));
}
