/** What a start makes durable and in which order, and which directories it refuses. */
import { describe, expect, it, vi } from "vitest";
import type { QuorateError } from "#common/errors";
import { readFrames } from "#services/storage/log/frame";
import { copyDisk } from "#test/support/copy-disk";
import { durable, large, loseStripe, StoreRig } from "./rigs.ts";

const checkpoint = (file: number) => [`sync log/00000${file}.wal`, "& syncdir log", "batch"];
const mark = ["sync high-water", "sync high-water", "syncdir ."];
const created = (name: string) => [`remove ${name}.new`, `sync ${name}.new`, `rename ${name}.new ${name}`, "syncdir ."];
const stepsOf = async (rig: StoreRig) =>
  durable(await rig.trace.of(() => rig.open())).filter((step) => step !== "pause");
const remove = (rig: StoreRig, ...files: string[]) =>
  files.forEach((name) => rig.memory.files.delete(`memory/${name}`));

describe("the steps of a start", () => {
  it("in a new directory put the first checkpoint before the first promises", async () => {
    expect(await stepsOf(new StoreRig())).toEqual([
      ...["mkdir .", "remove closed", "mkdir log", "syncdir .", ...checkpoint(1)],
      ...[...created("facts.a"), ...created("facts.b"), ...mark],
    ]);
  });

  it("after a clean stop write nothing but the mark, and continue the newest log file", async () => {
    const rig = await StoreRig.with({ k: "1" });
    await rig.store.close();
    expect([await stepsOf(rig), rig.events]).toEqual([["mkdir .", "remove closed", ...mark], []]);
    await rig.put({ next: "2" });
    expect([await rig.restart("kill"), rig.read("next"), rig.read("k")]).toEqual([[], "=2", "=1"]);
    expect(rig.logFiles).toEqual([1, 2]);
  });

  it("after a kill sync the last frame again, and begin a new file", async () => {
    const rig = await StoreRig.with({ k: "1" });
    rig.memory.cutOff();
    expect((await stepsOf(rig)).slice(2)).toEqual([
      ...["mkdir log", "syncdir .", "sync log/000001.wal", ...checkpoint(2), ...mark],
    ]);
    expect(rig.store.size("a")).toEqual({ keys: 1, tombstones: 0, bytes: 2 });
  });

  it("after a loss revoke the trust before the checkpoint, and acknowledge the loss last", async () => {
    const rig = await StoreRig.with({ k: "1" });
    rig.memory.cutOff();
    remove(rig, "log/000001.wal");
    rig.database = { lost: "a bad table", acknowledge: () => rig.trace.step("acknowledge", () => undefined) };
    expect((await stepsOf(rig)).slice(2)).toEqual([
      ...["sync facts.a", "sync facts.b", "mkdir log", "syncdir .", ...checkpoint(2), "acknowledge", ...mark],
    ]);
    expect(rig.eventTypes).toEqual(["salvaged", "distrusted", "distrusted"]);
    // The new chain begins above the lost turn, which the mark has.
    expect([...readFrames(2, rig.file("log/000002.wal"))]).toMatchObject([{ turn: 2, chain: 0 }]);
  });

  it.each(["new", "killed", "closed"])(
    "in a %s directory may each fail, which closes all and loses nothing",
    async (state) => {
      const original = state === "new" ? new StoreRig() : await StoreRig.with({ k: large });
      if (state === "closed") await original.store.close();
      for (let failing = 0; ; failing += 1) {
        const rig = new StoreRig({}, copyDisk(original.memory));
        let steps = 0;
        rig.trace.before = () => (steps++ === failing ? Promise.reject(new Error("EIO")) : undefined);
        const outcome = await rig.open().catch((error: QuorateError) => error.code);
        if (steps <= failing) break;
        expect([failing, outcome, rig.trace.handles, rig.told]).toEqual([failing, "CONFIG", 0, []]);
        expect([await rig.open(), rig.read("k")]).toEqual([[], state === "new" ? "absent" : `=${large}`]);
      }
    },
  );
});

it("tells the disk whether the database must exist, and whether it was closed", async () => {
  const rig = new StoreRig();
  const attach = rig.memory.attach.bind(rig.memory);
  const calls: boolean[][] = [];
  vi.spyOn(rig.memory, "attach").mockImplementation(() => {
    const disk = attach();
    return { ...disk, openDatabase: (...args) => (calls.push(args), disk.openDatabase(...args)) };
  });
  await rig.open();
  await rig.restart("close");
  await rig.restart("kill");
  expect(calls.map(String)).toEqual(["false,false", "true,true", "true,false"]);
});

it.each<[string, (rig: StoreRig) => Promise<unknown>]>([
  ["a mark", async (rig) => remove(rig, "facts.a", "facts.b")],
  ["a turn", (rig) => rig.put({ k: "1" }).then(() => remove(rig, "facts.a", "facts.b", "high-water"))],
  [
    "a turn that left no object",
    async (rig) => {
      await rig.persist({ removed: [["a", "k"]] }).then(() => rig.store.checkpoint());
      remove(rig, "facts.a", "facts.b", "high-water");
    },
  ],
  [
    "chunks of an index",
    async (rig) => {
      await rig.put({ k: "1" }).then(() => rig.store.checkpoint());
      rig.memory.files.clear();
      loseStripe(rig.memory);
    },
  ],
  ["a salvaged database", async (rig) => (rig.memory.files.clear(), (rig.database = { lost: "a bad table" }))],
])("refuses a directory that has %s but no promises", async (_, prepare) => {
  const rig = await StoreRig.with();
  await prepare(rig);
  await expect(rig.restart("kill")).rejects.toThrow(/none of the promises.*empty directory/);
});
