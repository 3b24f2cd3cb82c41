/** What a start restores after damage to the stored index or the log, and whose trust it revokes. Source: docs/internals/STORAGE.md. */
import { describe, expect, it } from "vitest";
import { keyAt, segmentHashAt } from "#services/storage/index/row";
import { putStripe, readStripe } from "#services/storage/snapshot/stripes";
import { makeObject, makeRecord, shown } from "#test/support/suites/storage-parts";
import { large, loseStripe, many, shardsOf, spoil, spoilText, storedRow, StoreRig } from "./rigs.ts";
import { flip } from "./trace.ts";

const both = ["a/n1", "b/n1"];
const loseChunkOf = ({ memory }: StoreRig, key: string) => loseStripe(memory, storedRow(memory, key).chunk);
const loseFile = ({ memory }: StoreRig, file: number) => memory.files.delete(`memory/log/00000${file}.wal`);

/** A start after a kill begins a new log file, and a new chunk for what follows. */
const endFile = (rig: StoreRig) => rig.restart("kill");

/** The next start must find nothing more, whatever the last one has found. */
async function expectSettled(rig: StoreRig, keys: readonly string[]): Promise<void> {
  const before = keys.map((key) => rig.read(key));
  await rig.idle();
  rig.events.length = 0;
  expect([await rig.restart("kill"), rig.events, keys.map((key) => rig.read(key))]).toEqual([[], [], before]);
}

describe("damage in the log", () => {
  it.each(["small", large])(
    "of the tail is reported, and costs neither the trust nor other objects (%#)",
    async (value) => {
      const rig = await StoreRig.with({ k: value, other: "1" });
      await rig.put({ k: "1" }, "b");
      expect(await rig.restart("kill", () => spoilText(rig.memory, value))).toEqual([]);
      expect([rig.read("k"), rig.read("other"), rig.store.hasDamage("a"), rig.store.hasDamage("b")]).toEqual([
        "damaged",
        "=1",
        true,
        false,
      ]);
      expect([rig.eventTypes, rig.store.size("a")?.keys, rig.store.size("b")?.keys]).toEqual([["valueDamaged"], 2, 1]);
    },
  );

  it("by a lost old file makes its keys damaged, never absent or older, and keeps the trust", async () => {
    const rig = await StoreRig.with({ kept: "1", lost: "old" });
    await endFile(rig).then(() => rig.put({ lost: "new", only: large }));
    await endFile(rig);
    expect(await rig.restart("kill", () => loseFile(rig, 2))).toEqual([]);
    expect(["kept", "lost", "only"].map((key) => rig.read(key))).toEqual(["=1", "damaged", "damaged"]);
    expect(await rig.store.verify("a")).toEqual(["lost", "only"]);
  });

  it.each<[string, string, (file: Buffer) => number | undefined]>([
    ["missing", "small", () => undefined],
    ["empty", "small", () => 0],
    ["cut in a record", "small", (file) => file.lastIndexOf("small") + 1],
    ["cut in a large value", large, (file) => file.lastIndexOf(large) + large.length - 1],
  ])("by an old file that is %s is known at the start, with the file's path", async (_, value, lengthOf) => {
    for (const how of ["close", "kill"] as const) {
      const rig = await StoreRig.with({ before: "w".repeat(2000), k: value, after: "1" });
      await endFile(rig).then(() => rig.put({ k: "1" }, "b"));
      const length = lengthOf(rig.file("log/000001.wal"));
      const distrusted = await rig.restart(how, () =>
        length === undefined ? loseFile(rig, 1) : rig.cutLog(1, length),
      );
      expect([distrusted, rig.store.hasDamage("a"), rig.store.hasDamage("b")]).toEqual([[], true, false]);
      const what = length === undefined ? "is missing" : `is truncated to ${length} bytes`;
      expect(rig.events[0]).toEqual({ type: "valueDamaged", what: `memory/log/000001.wal ${what}` });
      await rig.put({ before: "repaired", k: "repaired", after: "repaired" });
      await expectSettled(rig, ["k"]);
    }
  });

  it.each([
    ["x", [true, true]],
    ["y", [false, true]],
  ])(
    "by a cut among the large values of a frame concerns the ensembles from there on (%s)",
    async (letter, damaged) => {
      const rig = await StoreRig.with();
      await rig.persist({
        objects: [
          ["a", makeObject("k", "x".repeat(500))],
          ["b", makeObject("k", "y".repeat(500))],
        ],
      });
      await rig.restart("close", () => rig.cutLog(1, rig.file("log/000001.wal").indexOf(letter.repeat(500)) + 499));
      expect(["a", "b"].map((ensemble) => rig.store.hasDamage(ensemble))).toEqual(damaged);
    },
  );

  it("is not reported for a file that has lost only what follows its last current object", async () => {
    const rig = await StoreRig.with({ k: large });
    await rig.put({ replaced: "1" }).then(() => endFile(rig));
    await rig.put({ replaced: "2" });
    await rig.restart("close", () => rig.cutLog(1, rig.file("log/000001.wal").lastIndexOf(large) + large.length));
    expect([rig.events, await rig.store.verify("a")]).toEqual([[], []]);
  });

  it("by the loss of the newest file after a clean stop keeps the trust, and its number is not used again", async () => {
    const rig = await StoreRig.with({ k: "1" });
    expect([await rig.restart("close", () => loseFile(rig, 1)), rig.read("k"), rig.logFiles]).toEqual([
      [],
      "damaged",
      [2],
    ]);
  });
});

describe("a damaged shard", () => {
  it("is restored from the parity, and written again", async () => {
    const rig = await StoreRig.with({ k: "1" });
    expect(await rig.restart("close", () => spoil(rig.memory, shardsOf(storedRow(rig.memory, "k").chunk)[1]!))).toEqual(
      [],
    );
    expect([rig.read("k"), rig.events]).toEqual([
      "=1",
      [{ type: "indexRestored", what: expect.stringContaining("parity") }],
    ]);
    await expectSettled(rig, ["k"]);
  });
});

describe("a lost chunk", () => {
  it.each(["close", "kill"] as const)("is rebuilt from the whole log after a %s, with its removals", async (how) => {
    const rig = await StoreRig.with({ kept: large, replaced: "old", removed: "1" });
    await endFile(rig).then(() => rig.put({ replaced: "new", deleted: null }));
    await rig.persist({ removed: [["a", "removed"]] }).then(() => rig.put({ k: "1" }, "b"));
    await rig.store.checkpoint().then(() => rig.put({ tail: "1" }));
    const [size, topHash] = [rig.store.size("a"), rig.store.topHash("a")];
    expect([await rig.restart(how, () => loseChunkOf(rig, "replaced")), rig.eventTypes]).toEqual([
      [],
      ["indexRestored"],
    ]);
    const keys = ["kept", "replaced", "removed", "deleted", "tail"];
    expect(keys.map((key) => rig.read(key))).toEqual([`=${large}`, "=new", "absent", null, "=1"]);
    expect([rig.store.size("a"), rig.store.topHash("a"), shown(rig.store.read("b", "k"))]).toEqual([
      size,
      topHash,
      "=1",
    ]);
    await expectSettled(rig, keys);
    await rig.put({ kept: "1" }).then(() => rig.store.checkpoint());
    expect(rig.logFiles).not.toContain(1);
  });

  /** The log has an old value of the key `back` of `ensemble`, and no longer its removal. */
  async function withForgottenRemoval(ensemble: string): Promise<StoreRig> {
    const rig = await StoreRig.with();
    await rig.put({ back: "1", pin: "1" }, ensemble).then(() => endFile(rig));
    await rig.persist({ removed: [[ensemble, "back"]] }).then(() => endFile(rig));
    await rig.put({ k: "1" }).then(() => rig.store.checkpoint());
    expect(rig.logFiles).toEqual([1, 3]);
    return rig;
  }

  it("costs the trust of its ensemble alone if the log brings a removed key back", async () => {
    const rig = await withForgottenRemoval("a");
    expect([await rig.restart("kill", () => loseChunkOf(rig, "k")), rig.eventTypes]).toEqual([
      ["a/n1"],
      ["distrusted"],
    ]);
    expect([rig.read("k"), rig.store.record("a/n1")?.trusted]).toEqual(["=1", false]);
    await expectSettled(rig, ["k", "back"]);
  });

  it("brings no key back in an ensemble that it does not concern", async () => {
    const rig = await withForgottenRemoval("b");
    expect([await rig.restart("kill", () => loseChunkOf(rig, "k")), rig.read("k")]).toEqual([[], "=1"]);
    expect(["back", "pin"].map((key) => shown(rig.store.read("b", key)))).toEqual(["absent", "=1"]);
  });

  it("costs the trust if the log lacks one of its keys too", async () => {
    const rig = await StoreRig.with({ k: "1" });
    await endFile(rig);
    expect(await rig.restart("kill", () => (loseChunkOf(rig, "k"), loseFile(rig, 1)))).toEqual(["a/n1"]);
  });

  it("that has only recorded the moves of a compaction costs nothing, and undoes no later write", async () => {
    const rig = await withForgottenRemoval("a");
    const [pin, k] = ["pin", "k"]
      .map((key) => rig.store.read("a", key))
      .map((read) => (read.kind === "found" ? read.object : expect.unreachable()));
    await endFile(rig);
    await rig
      .persist({
        objects: [
          ["a", pin!],
          ["a", k!],
        ],
      })
      .then(() => rig.store.checkpoint());
    await rig.put({ k: "2" }).then(() => rig.store.checkpoint());
    expect(rig.logFiles).toEqual([4]);
    expect([await rig.restart("kill", () => loseChunkOf(rig, "pin")), rig.eventTypes]).toEqual([[], ["indexRestored"]]);
    expect(["pin", "k", "back"].map((key) => rig.read(key))).toEqual(["=1", "=2", "absent"]);
    await expectSettled(rig, ["pin", "k"]);
  });

  it("is still found lost after a kill in the middle of the new snapshot", async () => {
    const rig = await StoreRig.with(many(200), { tuning: { checkpointBytes: 65_536 } });
    await rig.idle().then(() => rig.store.close());
    loseChunkOf(rig, "k0");
    let batches = 0;
    rig.trace.before = (step) => step === "batch" && ++batches === 3 && Promise.reject(new Error("EIO"));
    await expect(rig.open()).rejects.toThrow("EIO");
    expect([await rig.open(), rig.store.size("a")?.keys, await rig.store.verify("a")]).toEqual([[], 200, []]);
  });
});

describe("a row that was changed before its chunk got its checksum", () => {
  it.each([
    ["key", keyAt, "the log has restored"],
    ["hash of the segment", segmentHashAt, "a wrong hash"],
  ])("is restored if that has hit the %s", async (_, at, what) => {
    const rig = await StoreRig.with({ k: "1" });
    await rig.store.close();
    const disk = rig.memory.attach();
    const [release, { db }] = [await disk.lock(), await disk.openDatabase(true, true)];
    const [{ chunk }, batch] = [storedRow(rig.memory, "k"), db.batch()];
    // The only section of the chunk has a head of six bytes.
    putStripe(batch, chunk, flip(readStripe(db, chunk)!.content, 6 + at));
    await batch.write().then(release);
    expect([await rig.open(), rig.read("k"), rig.read("j")]).toEqual([[], "=1", "absent"]);
    expect(rig.events).toEqual([{ type: "indexRestored", what: expect.stringContaining(what) }]);
    await expectSettled(rig, ["k"]);
  });
});

describe("the checkpoint", () => {
  it.each(["close", "kill", "loss"] as const)("keeps the values of old and new files over a %s", async (how) => {
    const rig = await StoreRig.with({ old: large, small: "1" });
    await endFile(rig).then(() => rig.put({ new: large }));
    const distrusted = await rig.restart(
      how === "close" ? how : "kill",
      () => how === "loss" && loseStripe(rig.memory),
    );
    await rig.idle().then(() => rig.store.checkpoint());
    expect([distrusted, rig.logFiles.slice(0, 2)]).toEqual([how === "loss" ? both : [], [1, 2]]);
    expect([rig.read("old"), rig.read("new"), rig.read("small")]).toEqual([`=${large}`, `=${large}`, "=1"]);
    await expectSettled(rig, ["old", "new"]);
  });

  it("may be an older one as long as the log continues it", async () => {
    for (const hasGap of [false, true]) {
      const rig = await StoreRig.with({ k: "1" });
      await endFile(rig);
      const old = [...rig.memory.records];
      await rig.put({ k: "2" }).then(() => endFile(rig));
      if (hasGap) await rig.put({ k: "3" }).then(() => rig.store.checkpoint());
      const distrusted = await rig.restart("kill", () =>
        old.forEach(([name, record]) => rig.memory.records.set(name, record)),
      );
      expect([distrusted, rig.read("k")]).toEqual(hasGap ? [both, "=3"] : [[], "=2"]);
    }
  });
});

it("suspects every ensemble of a salvaged database, and keeps the trust if nothing is lost", async () => {
  const rig = await StoreRig.with({ k: large });
  rig.database = { lost: "a bad table" };
  expect([await rig.restart("close"), rig.eventTypes]).toEqual([[], ["salvaged"]]);
  expect([rig.store.hasDamage("a"), rig.store.size("a")?.keys]).toEqual([true, 1]);
});

it("stores the removals of a tail that has emptied an ensemble, and keeps no index for it afterwards", async () => {
  const rig = await StoreRig.with({ k: "1" });
  await rig.store.checkpoint().then(() => rig.persist({ removed: [["a", "k"]] }));
  await rig.restart("kill");
  expect([await rig.restart("close"), rig.events, rig.store.indexBytes()]).toEqual([[], [], 0]);
  expect(rig.read("k")).toBe("absent");
});

it("keeps a trust that came with the last turn, or without objects", async () => {
  const rig = await StoreRig.with();
  await rig.persist({ records: { "c/n1": makeRecord(1) }, objects: [["c", makeObject("k", "1")]] });
  expect(await rig.restart("kill")).toEqual([]);
});
