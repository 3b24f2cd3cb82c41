// @module-tag slow
/** The order in which the migration of the formats 3 to 5 makes its steps durable, and a power cut or a failure at each of them. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { MemoryDisk, MemoryFile } from "#services/storage/disk/memory-disk";
import { newestBlobIn } from "#services/storage/metadata/metadata-file";
import { formatOf, formats } from "#services/storage/metadata/record-codec";
import { MemorySpace } from "#services/storage/space/memory-space";
import { copyOf, owner } from "#test/releases/fixtures";
import { leavesOf, shown } from "#test/support/suites/storage-parts";
import { copyDisk } from "#test/support/copy-disk";
import { withObjects } from "#test/support/damage";
import { durable, gaugeOf, StoreRig } from "../rigs.ts";

async function inMemory(release: string, name = "n1"): Promise<MemoryDisk> {
  const [dir, disk] = [copyOf(release, name), new MemoryDisk()];
  for (const path of readdirSync(dir, { recursive: true, encoding: "utf8" }))
    if (statSync(`${dir}/${path}`).isFile() && !/^(objects|ring|owner)/.test(path))
      disk.files.set(`memory/${path}`, Object.assign(new MemoryFile(), { content: readFileSync(`${dir}/${path}`) }));
  await withObjects(dir, async (db) => {
    for (const [key, record] of await db.iterator().all()) disk.records.set(key.toString("latin1"), record);
  });
  return disk;
}

/** The small log files make the copy roll its log. */
const rigOn = (disk: MemoryDisk): StoreRig => new StoreRig({ ...owner, tuning: { checkpointBytes: 20_000 } }, disk);

const isSwitched = ({ files }: MemoryDisk): boolean =>
  formatOf(newestBlobIn(["a", "b"].map((name) => files.get(`memory/facts.${name}`)?.content))!) === formats.current;

/** Everything that the release of the directory reads. Stripes have keys that begin with a digit. */
function oldPart({ files, records }: MemoryDisk) {
  const read = [...files].filter(([path]) => !/log\.new|closed/.test(path));
  return {
    files: new Map(read.map(([path, { content }]) => [path, content.toString("latin1")])),
    records: new Map(
      [...records].flatMap(([key, bytes]) => (/^\d/.test(key) ? [] : [[key, bytes.toString("latin1")]])),
    ),
  };
}

/** Opens and closes a store. @returns its objects, its peers, and what it leaves on the disk. */
async function migrated(disk: MemoryDisk) {
  const rig = rigOn(disk);
  const distrusted = await rig.open();
  const { store } = rig;
  const peers = store.labels().map((label) => {
    const ensemble = label.split("/")[0]!;
    const objects = leavesOf(store, ensemble).map(({ key, ballot }) => [key, ballot, shown(store.read(ensemble, key))]);
    return { label, record: store.record(label), objects };
  });
  await store.close();
  const names = new Set([...disk.files.keys()].map((path) => path.split("/")[1]));
  return { distrusted, peers, names, oldRecords: oldPart(disk).records.size };
}

it("makes the copy durable, switches, deletes the old store, and renames the copy last", async () => {
  const rig = new StoreRig(owner, await inMemory("format-5"));
  const steps = durable(await rig.trace.of(() => rig.open())).filter((step) => !/^(pause|compact)/.test(step));
  expect(steps.filter((step, at) => step !== steps[at - 1]).slice(0, 16)).toEqual([
    ...["mkdir .", "remove closed", "mkdir log.new"],
    ...["sync log.new/000001.wal", "& syncdir log.new", "sync log.new/000001.wal", "batch"],
    ...["sync facts.a", "sync facts.b"],
    ...["remove log", "remove values", "syncdir .", "batch", "rename log.new log", "syncdir ."],
    expect.anything(),
  ]);
  await rig.store.close();
});

it("refuses keys for which the memory has no room, and leaves the directory as it was", async () => {
  const original = await inMemory("format-5");
  const disk = copyDisk(original);
  const memorySpace = new MemorySpace({
    limitBytes: () => 400,
    usedBytes: () => 0,
    isShared: () => false,
    minLimitBytes: 400,
  });
  const refusal = { code: "CONFIG", message: expect.stringContaining("of memory for its keys") };
  await expect(new StoreRig({ ...owner, memorySpace }, disk).open()).rejects.toMatchObject(refusal);
  expect([oldPart(disk), new Set(disk.files.keys())]).toEqual([oldPart(original), new Set(original.files.keys())]);
});

it("does not count what an interrupted copy has left in the database", async () => {
  const disk = await inMemory("format-5");
  disk.files.set("memory/log.new/000001.wal", new MemoryFile());
  disk.records.set("0left", Buffer.alloc(9));
  const { space, volume } = gaugeOf(0);
  Object.defineProperty(volume, "freeBytes", { get: () => (disk.records.has("0left") ? 0 : 1e11) });
  const rig = new StoreRig({ ...owner, space }, disk);
  expect([await rig.open(), isSwitched(disk)]).toEqual([[], true]);
  await rig.store.close();
});

describe.each([
  ["format-3", "n1"],
  ["format-5", "n1"],
  ["996bc727", "killed"],
])("the migration of %s/%s", (release, name) => {
  it("loses nothing by a kill or a power cut at any step, and leaves the old store alone until the switch", async () => {
    const original = await inMemory(release, name);
    const expected = await migrated(copyDisk(original));
    const names = new Set(["closed", "facts.a", "facts.b", "high-water", "log"]);
    expect(expected).toMatchObject({ distrusted: [], names, oldRecords: 0 });
    const rig = rigOn(copyDisk(original));
    const { files } = rig.memory;
    const synced = new Map([...files.values()].map((file) => [file, Buffer.from(file.content)]));
    const images: [step: string, disk: MemoryDisk][] = [];
    rig.trace.before = (step) => {
      const cut = copyDisk(rig.memory);
      for (const [path, file] of files) cut.files.get(path)!.content = synced.get(file) ?? Buffer.alloc(0);
      images.push([`kill before ${step}`, copyDisk(rig.memory)], [`power cut before ${step}`, cut]);
      const file = files.get(step.replace(/^sync /, "memory/"));
      if (file !== undefined) synced.set(file, Buffer.from(file.content));
    };
    await rig.open();
    rig.trace.before = () => undefined;
    await rig.store.close();
    expect(new Set(images.map(([, image]) => isSwitched(image)))).toEqual(new Set([false, true]));
    for (const [step, image] of images) {
      if (!isSwitched(image)) expect(oldPart(image), `after a ${step}`).toEqual(oldPart(original));
      expect(await migrated(image), `after a ${step}`).toEqual(expected);
    }
  });

  it("gives its space back if a step of the copy fails, and completes after any failure", async () => {
    const original = await inMemory(release, name);
    const expected = await migrated(copyDisk(original));
    for (let failing = 0; ; failing += 1) {
      const rig = rigOn(copyDisk(original));
      let [left, failed] = [failing, ""];
      rig.trace.before = (step) => {
        if (!/^(mkdir|open|sync|batch|rename)/.test(step) || left-- !== 0) return;
        failed = step;
        throw Object.assign(new Error("ENOSPC: no space left on device"), { code: "ENOSPC" });
      };
      const error = await rig.open().then(
        () => ((left = -1), rig.store.close()),
        (thrown: unknown) => thrown,
      );
      if (failed === "") return expect(failing).toBeGreaterThan(10);
      expect(error, `at ${failed}`).toMatchObject({
        code: "CONFIG",
        message: expect.stringContaining("no space left"),
      });
      if (!isSwitched(rig.memory) && !failed.includes("facts")) {
        const added = [...rig.memory.files.keys()].filter((path) => !original.files.has(path));
        expect([added, rig.memory.records.size], `at ${failed}`).toEqual([[], original.records.size]);
      }
      expect(await migrated(rig.memory), `at ${failed}`).toEqual(expected);
    }
  });
});
