/** Scans of LevelDB that run beside writes. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { openLevel } from "#services/storage/leveldb/open";

let dir: string;
beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), "quorate-scans-"))));
afterEach(() => rmSync(dir, { recursive: true }));

/** LevelDB 1.20 can bring an old version back only if a compaction has kept several versions of a key. */
it("an open iterator keeps its view, but makes no compaction keep old versions", async () => {
  const db = await openLevel(dir, true);
  const level = db as unknown as Record<"compactRange" | "approximateSize", (a: Buffer, b: Buffer) => Promise<number>>;
  const [first, key, last] = [Buffer.from("a"), Buffer.from("k"), Buffer.from("z")];
  await db.put(key, Buffer.from("old"));
  const iterators = [db.iterator(), db.keys(), db.values()];
  for (let n = 0; n < 10; n += 1) {
    await db.put(key, Buffer.alloc(100_000, n));
    await level.compactRange(first, last);
  }
  expect(await level.approximateSize(first, last)).toBeLessThan(200_000);
  expect(String(await Promise.all(iterators.map((iterator) => iterator.all())))).toBe("k,old,k,old");
  await db.close();
});
