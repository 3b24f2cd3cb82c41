/** The object cache of a store, and the walk over its log. */
import { describe, expect, it } from "vitest";
import { type Walk, walkLog } from "#services/storage/log-walk";
import { large, many, spoilText, writerRig } from "./rigs.ts";
import { collect } from "./trace.ts";

it("caches what is read, and a small value that replaces it, but nothing that is only written", async () => {
  const { put, read, contents, bytesOf } = await writerRig(2 ** 20);
  await put({ read: "1", small: "1", grown: "1" });
  const keys = ["read", "small", "grown", "written"];
  keys.forEach(read);
  await put({ small: "2", grown: large, written: "2" });
  bytesOf("log/000001.wal").fill(0);
  expect(keys.map(read)).toEqual(["=1", "=2", "damaged", "damaged"]);
  contents.evict("a", "read");
  expect(read("read")).toBe("damaged");
});

describe("a walk", () => {
  type Rig = Awaited<ReturnType<typeof writerRig>>;
  const walkOf = ({ contents }: Rig, walk: Partial<Walk> = {}) =>
    walkLog(contents, { indexes: [...contents.ensembles.values()], check: () => undefined, ...walk });
  const stepsOf = async (steps: ReturnType<typeof walkOf>) =>
    (await collect(steps)).map((step) =>
      step.map(({ index, entry, read }) => `${index.ensemble}/${entry.key} ${read.kind}`).join(),
    );

  it("reads the current objects of the wanted files, in the order of the files", async () => {
    const rig = await writerRig();
    await rig.put({ moved: "1", removed: "1", small: "spoiled", large }).then(rig.endFile);
    await rig.put({ k: "1" }, "b").then(rig.endFile);
    await rig.put({ moved: null }).then(() => rig.remove("removed"));
    for (const text of ["spoiled", large]) spoilText(rig.memory, text);
    expect(await stepsOf(walkOf(rig))).toEqual(["a/small damaged,a/large damaged,b/k found,a/moved found"]);
    expect(await stepsOf(walkOf(rig, { files: new Set([2, 9]) }))).toEqual(["b/k found"]);
  });

  it("reads the distant parts of a file in order, also if the file has a high number", async () => {
    const rig = await writerRig();
    for (let file = 0; file < 70; file++) await rig.put(many(3, "1")).then(rig.endFile);
    for (const key of ["k2", "k1", "k0"]) await rig.put({ [key]: "v".repeat(2 ** 17) });
    expect((await stepsOf(walkOf(rig))).join()).toBe("a/k2 found,a/k1 found,a/k0 found");
  });

  it("takes steps of about 256 KiB, and leaves out rows that have left its files meanwhile", async () => {
    const rig = await writerRig();
    await rig.put(many(6, "v".repeat(2 ** 17))).then(rig.endFile);
    const steps = walkOf(rig, { files: new Set([1]) });
    expect((await steps.next()).value).toHaveLength(2);
    await rig.put({ k2: "1" }).then(() => rig.remove("k3"));
    expect(await stepsOf(steps)).toEqual(["a/k4 found,a/k5 found"]);
  });

  it("pauses while it searches many rows, and can be ended there", async () => {
    const rig = await writerRig();
    for (let n = 0; n < 40; n++) await rig.put({ k: "1" }, `e${n}`);
    const ended = stepsOf(walkOf(rig, { files: new Set(), check: () => expect.unreachable("ended") }));
    await expect(ended).rejects.toThrow("ended");
  });
});
