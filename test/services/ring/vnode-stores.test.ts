/** Both vnode stores under one suite, and what only the one on disk has to stand. */
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import type { Files } from "#services/storage/disk/files";
import { nodeFiles } from "#services/storage/disk/node-files";
import { decodeEntry, encodeEntry, vnodeKey } from "#services/ring/store/vnode-codec";
import { LevelVnodeStore } from "#services/ring/store/vnode-level";
import { MemoryVnodeStore, type VnodeDisk } from "#services/ring/store/vnode-memory";
import { vnodeStoreSuite } from "#test/support/suites/vnode-store";

vnodeStoreSuite("memory", async () => {
  const disk: VnodeDisk = new Map();
  const store = new MemoryVnodeStore({ disk });
  return {
    store,
    reopened: async () => {
      await store.close();
      const next = new MemoryVnodeStore({ disk });
      await next.open();
      return next;
    },
    remove: async () => undefined,
  };
});

const lost: string[] = [];
const level = (dir: string): LevelVnodeStore =>
  new LevelVnodeStore({ dir: join(dir, "ring"), files: nodeFiles, onLost: (what) => void lost.push(what) });

vnodeStoreSuite("level", async () => {
  const dir = await mkdtemp(join(tmpdir(), "quorate-vnodes-"));
  const store = level(dir);
  return {
    store,
    reopened: async () => {
      await store.close();
      const next = level(dir);
      await next.open();
      return next;
    },
    remove: () => rm(dir, { recursive: true }),
  };
});

const write = { partition: 3, key: "k", entry: { value: Buffer.from("v"), stamp: { ms: 1, count: 2, writer: "c" } } };

describe("vnodes on disk", () => {
  it("notice every flipped bit of a record", () => {
    const at = vnodeKey(3, "k");
    const bytes = encodeEntry(at, write.entry);
    expect(decodeEntry(at, bytes)).toMatchObject({ kind: "found" });
    for (let bit = 0; bit < bytes.length * 8; bit += 1) {
      const bad = Buffer.from(bytes);
      bad[bit >> 3] = (bad[bit >> 3] as number) ^ (1 << (bit & 7));
      expect(decodeEntry(at, bad).kind).toBe("damaged");
    }
    expect(decodeEntry(vnodeKey(4, "k"), bytes).kind).toBe("damaged");
  });

  it("keep what can be saved of a store that cannot be opened, and say so", async () => {
    const dir = await mkdtemp(join(tmpdir(), "quorate-vnodes-"));
    try {
      const store = level(dir);
      await store.open();
      await store.persist([write]);
      await store.close();
      await rm(join(dir, "ring", "CURRENT"));
      lost.length = 0;
      const next = level(dir);
      await next.open();
      expect(next.read(3, "k")).toMatchObject({ kind: "found", entry: { stamp: write.entry.stamp } });
      expect(lost[0]).toContain("only what could be saved");
      expect((await readdir(dir)).sort()).toEqual(["owner", "owner.lock", "ring", "ring.damaged", "ring.high-water"]);
      await next.close();
    } finally {
      await rm(dir, { recursive: true });
    }
  });

  it("sync their folder before they acknowledge a write in a new log file, and not for other writes", async () => {
    const dir = await mkdtemp(join(tmpdir(), "quorate-vnodes-"));
    const ring = join(dir, "ring");
    const durable = new Set<string>();
    let [syncs, fails] = [0, false];
    const files: Files = {
      ...nodeFiles,
      syncDirectory: async (path) => {
        if (fails) throw new Error("EIO");
        for (const name of await readdir(path)) durable.add(join(path, name));
        syncs += 1;
        await nodeFiles.syncDirectory(path);
      },
    };
    const store = new LevelVnodeStore({ dir: ring, files, onLost: () => undefined });
    const large = { ...write, entry: { ...write.entry, value: Buffer.alloc(300_000) } };
    try {
      await store.open();
      expect([...durable]).toEqual(expect.arrayContaining([ring, join(ring, "CURRENT")]));
      const logs = new Set<string>();
      syncs = 0;
      for (let commit = 0; commit < 40; commit += 1) {
        await store.persist([large]);
        for (const name of await readdir(ring)) if (name.endsWith(".log")) logs.add(join(ring, name));
        expect([...logs].filter((path) => !durable.has(path))).toEqual([]);
      }
      expect(logs.size).toBeGreaterThan(2);
      expect(syncs).toBe(process.platform === "darwin" ? 40 : logs.size - 1);

      fails = true;
      const filling = async (): Promise<void> => {
        for (let commit = 0; commit < 20; commit += 1) await store.persist([large]);
      };
      await expect(filling()).rejects.toThrow("EIO");
      await expect(store.persist([write])).rejects.toThrow("EIO");
    } finally {
      await store.close();
      await rm(dir, { recursive: true });
    }
  });

  it("are not opened by two at a time", async () => {
    const dir = await mkdtemp(join(tmpdir(), "quorate-vnodes-"));
    const store = level(dir);
    await store.open();
    await expect(level(dir).open()).rejects.toMatchObject({ code: "LOCKED" });
    await store.close();
    await rm(dir, { recursive: true });
  });

  it("never show another value for what was flipped on disk", async () => {
    const dir = await mkdtemp(join(tmpdir(), "quorate-vnodes-"));
    const store = level(dir);
    await store.open();
    await store.persist([{ ...write, entry: { ...write.entry, value: Buffer.from("a value to be found") } }]);
    await store.close();
    for (const file of await readdir(join(dir, "ring"))) {
      const path = join(dir, "ring", file);
      const bytes = await readFile(path);
      const place = bytes.indexOf("value to be found");
      if (place === -1) continue;
      bytes[place] = 0x21;
      await writeFile(path, bytes);
    }
    const next = level(dir);
    await next.open();
    // LevelDB drops a damaged end of its log. damage.test.ts checks the report of that loss.
    expect(next.read(3, "k").kind).not.toBe("found");
    await next.close();
    await rm(dir, { recursive: true });
  });
});
