/** The metadata file saves and loads the blob. */
import { describe, expect, it } from "vitest";
import { inspectMetadataFile, MetadataFile, newestBlobIn } from "#services/storage/metadata/metadata-file";
import { flip, isPending, tracedMemory } from "../trace.ts";

describe("the file", () => {
  const replaced = (name: string) => [
    ...["remove", "open", "write", "sync", "close"].map((step) => `${step} ${name}.new`),
    ...[`rename ${name}.new ${name}`, "syncdir ."],
  ];
  const opened = ["open facts.a", "open facts.b"];

  async function loaded(...blobs: Uint8Array[]) {
    const disk = await tracedMemory();
    const file = new MetadataFile(disk.files, "memory");
    await file.load();
    for (const blob of blobs) await file.save(blob);
    const reload = () => disk.trace.of(() => new MetadataFile(disk.files, "memory").load());
    return { ...disk, file, reload, inspect: () => inspectMetadataFile(disk.files, "memory") };
  }

  it("is created by renames, is then written one copy at a time, and closes after its saves", async () => {
    const { file, trace } = await loaded();
    expect(await trace.of(() => file.save(Buffer.from("1")))).toEqual([
      ...replaced("facts.a"),
      ...replaced("facts.b"),
      ...opened,
    ]);
    expect(await trace.of(() => (void file.save(Buffer.from("2")), file.close()))).toEqual([
      ...["write facts.a", "sync facts.a", "write facts.b", "sync facts.b", "close facts.a", "close facts.b"],
    ]);
  });

  it("counts a generation when it is durable, and rejects the saves that wait behind a failure", async () => {
    const { file, trace } = await loaded(Buffer.from("1"));
    const [held, first] = [trace.hold(/^sync facts.a/), file.save(Buffer.from("2"))];
    const [resume, second] = [await held, file.save(Buffer.from("3"))];
    expect([file.generation, await isPending(first)]).toEqual([1, true]);
    trace.failAt(/^write/);
    resume();
    expect((await Promise.allSettled([first, second])).map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  });

  it.each([
    [0, 4096],
    [4064, 4096],
    [4065, 8192],
    [70_000, 98_304],
  ])("holds %i bytes in halves of %i, and needs no repair then", async (length, half) => {
    const { bytesOf, inspect, reload } = await loaded(Buffer.alloc(length, 1));
    expect([bytesOf("facts.a").length / 2, await inspect()]).toMatchObject([half, { damaged: [], behind: [] }]);
    expect(await reload()).toEqual(opened);
  });

  it("never shrinks in place, but at the next load", async () => {
    const { bytesOf, inspect, reload } = await loaded(Buffer.alloc(5000), Buffer.alloc(1));
    expect([(await inspect()).damaged, await reload()]).toEqual([
      [],
      [...replaced("facts.a"), ...replaced("facts.b"), ...opened],
    ]);
    expect(bytesOf("facts.b")).toHaveLength(8192);
  });

  it("reports and repairs only the file that is behind, damaged or missing", async () => {
    const { file, bytesOf, put, inspect, reload, memory } = await loaded(Buffer.from("1"));
    const old = Buffer.from(bytesOf("facts.b"));
    await file.save(Buffer.from("2"));
    const orders = [[old, bytesOf("facts.a")], [bytesOf("facts.a"), undefined, old], [old.subarray(0, 33)]];
    expect(orders.map((contents) => newestBlobIn(contents)?.[0])).toEqual([50, 50, 49]);
    const damages: [() => unknown, object][] = [
      [() => put("facts.b", flip(Buffer.from(old), 32)), { behind: ["memory/facts.b"] }],
      [() => flip(bytesOf("facts.b"), 4096), { behind: [], damaged: ["copy 2 in memory/facts.b does not verify"] }],
      [() => put("facts.b", old.subarray(0, 14)), { damaged: { length: 2 } }],
      [() => memory.files.delete("memory/facts.b"), { isMissing: false, damaged: ["memory/facts.b is missing"] }],
    ];
    for (const [damage, report] of damages) {
      await damage();
      expect(await inspect()).toMatchObject({ newest: { generation: 2 }, ...report });
      expect(await reload()).toEqual([...replaced("facts.b"), ...opened]);
    }
    memory.files.delete("memory/facts.b");
    await put("facts.a", old);
    expect((await inspect()).damaged).toEqual([]);
    await put("facts.a", "");
    await expect(reload()).rejects.toThrow(/none of the four copies.*restore both files.*empty directory/);
    memory.files.clear();
    expect(await inspect()).toEqual({ newest: undefined, isMissing: true, damaged: [], behind: [] });
  });
});
