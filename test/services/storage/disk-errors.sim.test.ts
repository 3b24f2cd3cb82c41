/** The disk refuses for a while, at any call: the store closes whatever it had opened, and works again afterwards. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { Files, OpenFile } from "#services/storage/disk/files";
import { nodeFiles } from "#services/storage/disk/node-files";
import { openStorage } from "#services/node/open-stores";
import { DiskSpace } from "#services/storage/space/disk-space";
import { VirtualClock } from "#test/support/virtual-clock";
import { makeBatch, makeObject, makeRecord } from "#test/support/suites/storage-parts";
import { large, many, StoreRig } from "./rigs.ts";

let directory: string;
beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), "quorate-disk-errors-"))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

/** A disk whose calls fail as `isBroken` says. */
function tricky(isBroken: () => boolean): Files {
  const refuse = (): void => {
    if (isBroken()) throw Object.assign(new Error("EIO: i/o error"), { code: "EIO", syscall: "write" });
  };
  const guarded =
    <A extends readonly unknown[], R>(call: (...args: A) => Promise<R>) =>
    async (...args: A): Promise<R> => {
      refuse();
      return call(...args);
    };
  return {
    makeDirectory: guarded(nodeFiles.makeDirectory),
    list: guarded(nodeFiles.list),
    read: guarded(nodeFiles.read),
    openReadable: nodeFiles.openReadable,
    size: guarded(nodeFiles.size),
    rename: guarded(nodeFiles.rename),
    remove: guarded(nodeFiles.remove),
    syncDirectory: guarded(nodeFiles.syncDirectory),
    open: guarded(async (path): Promise<OpenFile> => {
      const file = await nodeFiles.open(path);
      return {
        write: guarded((bytes, position) => file.write(bytes, position)),
        datasync: guarded(() => file.datasync()),
        writeSync: (bytes, position) => {
          refuse();
          file.writeSync(bytes, position);
        },
        close: async () => {
          await file.close();
          refuse();
        },
      };
    }),
  };
}

const own = { cluster: "c1", node: "n1", backend: "level" } as const;

it("of some seconds: the store is not locked by its own process, and holds what was acknowledged", async () => {
  let broken = false;
  const store = openStorage({ dir: directory, files: tricky(() => broken), ...own });
  await store.open();
  await store.persist(makeBatch({ objects: [["demo", makeObject("kept", "v")]] }));
  broken = true;
  await expect(store.persist(makeBatch({ records: { "demo/n1": makeRecord(3) } }))).rejects.toThrow("EIO");
  await expect(store.close()).rejects.toThrow("EIO");
  for (let attempt = 0; attempt < 3; attempt += 1)
    await expect(store.open()).rejects.toMatchObject({ code: "CONFIG", message: expect.stringContaining("EIO") });
  broken = false;
  await store.open();
  expect(store.read("demo", "kept").kind).toBe("found");
  await store.close();
});

it("of a single call, whichever it is: the next start finds all that was acknowledged", async () => {
  let left = Infinity;
  const store = openStorage({ dir: directory, files: tricky(() => left-- === 0), ...own });
  const acknowledged: string[] = [];
  let hasFailed = true;
  for (let call = 0; hasFailed; call += 1) {
    left = call;
    try {
      await store.open();
      const key = `k${call}`;
      await store.persist(
        makeBatch({ records: { "demo/n1": makeRecord(call) }, objects: [["demo", makeObject(key, "v")]] }),
      );
      acknowledged.push(key);
    } catch (error) {
      expect(String(error)).toContain("EIO");
    }
    await store.close().catch((error: unknown) => expect(String(error)).toContain("EIO"));
    hasFailed = left < 0;
    left = Infinity;
    await store.open();
    for (const key of acknowledged) expect(store.read("demo", key).kind).toBe("found");
    await store.close();
  }
  expect(acknowledged.length).toBeGreaterThan(3);
});

it("of a single step of a checkpoint, a snapshot or a compaction: it is reported, and nothing acknowledged is lost", async () => {
  const failedSteps = new Set<string>();
  for (let failing = 0; ; failing += 1) {
    // The deleted chunks are compacted only if free space is scarce.
    const volume = () => ({ freeBytes: 20_000, totalBytes: 1e9 });
    const space = new DiskSpace({ volume, clock: new VirtualClock(), reserveBytes: 0 });
    space.measure();
    const options = { space, tuning: { checkpointBytes: 2000 } };
    const rig = await StoreRig.with({ ...many(70), garbage: large.repeat(30) }, options);
    await rig.idle();
    let steps = 0;
    rig.trace.before = (step) =>
      steps++ === failing && (failedSteps.add(step.split(" ")[0]!), Promise.reject(new Error("EIO")));
    let acknowledged = "=v";
    const write = async (value: string) =>
      rig.put({ ...many(60, value), garbage: null }).then(() => (acknowledged = `=${value}`));
    for (const value of ["1", "2", "3"]) await write(value).then(() => rig.idle(), String);
    await rig.idle();
    if (steps <= failing) {
      expect(rig.logFiles).not.toContain(1);
      break;
    }
    expect([...rig.told, ...rig.events.map(({ what }) => what)], `step ${failing}`).toContain("Error: EIO");
    expect([await rig.restart("close"), rig.read("k69"), await rig.store.verify("a")]).toEqual([[], "=v", []]);
    expect([acknowledged, `=${(Number(acknowledged.slice(1)) || 0) + 1}`]).toContain(rig.read("k0"));
  }
  expect([...failedSteps].toSorted()).toEqual([
    "batch",
    "close",
    "compact",
    "open",
    "pause",
    "remove",
    "sync",
    "syncdir",
  ]);
});
