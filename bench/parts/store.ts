/** Measures one store without a cluster, to show how its costs grow with the keys. */
import { execFile } from "node:child_process";
import { mkdtemp, readdir, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import type { WriteBatch } from "#protocol/ports";
import { openStorage } from "#services/node/open-stores";
import { contentHash } from "#services/storage/objects/content-hash";
import { randomKeys } from "../keys.ts";
import { counted, type Part } from "../part.ts";
import { ownCpuSeconds } from "../processes.ts";

const batchKeys = 256;
const value = new Uint8Array(128).fill(7);
const ensemble = "bench";
const own = { backend: "level", cluster: "bench", node: "n1" } as const;

async function bytesIn(dir: string): Promise<number> {
  const sizes = await Promise.all((await readdir(dir, { recursive: true })).map((name) => stat(join(dir, name))));
  return sizes.reduce((sum, { size }) => sum + size, 0);
}

/** Opens the store in a new process, and hashes its tree as the first election does. */
async function measureStart(dir: string): Promise<{ readonly cpuMs: number; readonly anonymousBytes: number }> {
  const program = `
    const { openStorage } = await import(${JSON.stringify(import.meta.resolve("#services/node/open-stores"))});
    const { readFileSync } = await import("node:fs");
    const [before, store] = [process.cpuUsage(), openStorage(${JSON.stringify({ ...own, dir })})];
    await store.open();
    await store.hashPages("${ensemble}");
    const { user, system } = process.cpuUsage(before);
    gc();
    const anonymousBytes = 1024 * /RssAnon:\\s*(\\d+)/.exec(readFileSync("/proc/self/status", "utf8"))[1];
    await store.close();
    process.stdout.write(JSON.stringify({ cpuMs: (user + system) / 1000, anonymousBytes }));`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--expose-gc", "--input-type=module", "-e", program]);
  return JSON.parse(stdout) as Awaited<ReturnType<typeof measureStart>>;
}

export const store: Part = {
  name: "store",
  systems: ["quorate"],
  methods: () => ({
    store: `The benchmark writes to one store without a cluster, in batches of ${batchKeys} puts. It adds N keys, and then overwrites random keys 1.5 × N times.
      Only the last third of the overwrites is measured, because by then the log is being compacted. Times are CPU times of all threads.
      To measure the start, the benchmark closes the store cleanly, and opens it in a new process.`,
  }),
  async measure({ sizes, record }) {
    for (const count of sizes.storeKeys) {
      const dir = await mkdtemp(join(tmpdir(), "store-"));
      const storage = openStorage({ ...own, dir });
      await storage.open();
      let seq = 0;
      const putMicros = async (puts: number, nextKey: () => string): Promise<number> => {
        const before = ownCpuSeconds();
        for (let done = 0; done < puts; done += batchKeys) {
          const keys = new Set(Array.from({ length: Math.min(batchKeys, puts - done) }, nextKey));
          const objects = [...keys].map((key): WriteBatch["objects"][number] => {
            const version = `1.${++seq}`;
            const ballot = { epoch: 1, seq };
            return { ensemble, object: { key, value, version, ballot, hash: contentHash(key, version, value) } };
          });
          await storage.persist({ records: new Map(), objects, removed: [] });
        }
        return (1e6 * (ownCpuSeconds() - before)) / puts;
      };
      const [keys, nextKey] = [counted(count, "key"), randomKeys(count)];
      let added = 0;
      record("store", `${keys}, put of a new key, µs`, await putMicros(count, () => `k${added++}`));
      await putMicros(count, nextKey);
      record("store", `${keys}, put of a random key, µs`, await putMicros(count / 2, nextKey));
      await storage.close();
      record("store", `${keys}, disk, MiB`, (await bytesIn(dir)) / 2 ** 20);
      const { cpuMs, anonymousBytes } = await measureStart(dir);
      record("store", `${keys}, start, ms`, cpuMs);
      record("store", `${keys}, anonymous memory after the start, MiB`, anonymousBytes / 2 ** 20);
    }
  },
};
