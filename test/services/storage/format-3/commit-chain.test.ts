/** What the commit chain of the earlier formats proves, and what it reveals. */
import { crc32 } from "node:zlib";
import { expect, it, vi } from "vitest";
import { QuorateError } from "#common/errors";
import { hasCleanMarker } from "#services/storage/format-3/clean-marker";
import { checkChain, isChainKey } from "#services/storage/format-3/commit-chain";
import { openOldStore } from "#services/storage/format-5/old-store";
import { spoil } from "../rigs.ts";
import { flip, times, tracedMemory } from "../trace.ts";
import { chainName, cleanMarker, writeChain } from "./chain.ts";

const sum = (byte: number) => new Uint8Array(16).fill(byte);

/** A chain of the turns 3 to 6. */
async function chained() {
  const disk = await tracedMemory();
  const chains = writeChain(disk.memory, [
    { turn: 3, flags: 3, sums: { emptied: sum(1) } },
    { turn: 4, flags: 2, sums: { a: sum(2), bb: sum(3) } },
    { turn: 5, sums: { a: sum(4) } },
    { turn: 6 },
  ]);
  const markAt = (turn: number) => ({ turn, chain: chains[turn - 3] ?? 0, generation: 1 });
  return {
    ...disk,
    markAt,
    problem: async (mark?: ReturnType<typeof markAt>) => (await checkChain(disk.db, mark)).problem,
  };
}

it("gives the last turn, and the newest sums since the last full record", async () => {
  const { db, markAt } = await chained();
  const sums = new Map(Object.entries({ a: sum(4), bb: sum(3) }));
  for (const mark of [undefined, markAt(1), markAt(4), markAt(6)])
    expect(await checkChain(db, mark)).toEqual({ turn: 6, chain: markAt(6).chain, problem: undefined, sums });
  expect(["t", "s"].map((key) => isChainKey(Buffer.from(key)))).toEqual([true, false]);
});

it("reveals a mark that is ahead or another's, a gap, and a turn of another history", async () => {
  const { problem, markAt, memory } = await chained();
  expect(await problem(markAt(7))).toContain("turn 7 was written");
  expect(await problem({ ...markAt(5), chain: 1 })).toContain("not the one that was written");
  writeChain(memory, [{ turn: 6 }], 1);
  expect(await problem()).toBe("turn 6 does not follow from turn 5");
  memory.records.delete(chainName(5));
  expect(await problem()).toContain("turn 5 of 6 is missing");
  writeChain(memory, [{ turn: 5 + 65_536 }, { turn: 6 + 65_536 }]);
  expect(await problem()).toContain("turn 65540 of 65542 is missing");
  memory.records.clear();
  expect(await problem()).toBe("the object store is empty");
  writeChain(memory, [{ turn: 1 }]);
  expect(await problem()).toContain("turn 0 of 1 is missing");
});

it("accepts a full ring, whose oldest turn has no predecessor", async () => {
  const { memory, db } = await tracedMemory();
  writeChain(
    memory,
    times(65_536, (n) => ({ turn: n + 9, flags: 2 })),
    1,
  );
  expect(await checkChain(db, undefined)).toMatchObject({ turn: 65_544, problem: undefined });
});

it("reveals a record that is flipped, short or misplaced, and a scan that ends at damage", async () => {
  const short = Buffer.alloc(22);
  short.writeUInt32BE(crc32(short.subarray(4), crc32(chainName(1))));
  for (const name of [chainName(3), chainName(1), "t"]) {
    const { memory, problem } = await chained();
    if (memory.records.has(name)) spoil(memory, name);
    else memory.records.set(name, short);
    expect(await problem()).toContain("fails its checksum");
  }
  const { db, problem } = await chained();
  const errors = [new QuorateError("CORRUPT", "unreadable"), new Error("EIO")];
  vi.spyOn(db, "scan").mockImplementation(() => {
    throw errors.shift() as Error;
  });
  expect(await problem()).toContain("cannot be read through");
  await expect(problem()).rejects.toThrow("EIO");
});

it("excuses a salvage only for damaged blocks under a chain that reaches the mark", async () => {
  const { db, files, markAt } = await chained();
  const source = { db, files, wasClosed: false, format: 3, lost: "lost" };
  const problemWith = async (isBlockDamage: boolean, mark?: ReturnType<typeof markAt>) =>
    (await (await openOldStore("memory", { ...source, mark, isBlockDamage })).readTail(() => undefined)).problem;
  const cases = [
    problemWith(true, markAt(6)),
    problemWith(false, markAt(6)),
    problemWith(true),
    problemWith(true, markAt(7)),
  ];
  expect(await Promise.all(cases)).toEqual([undefined, "lost", "lost", "lost"]);
  const { sums, readTail } = await openOldStore("memory", { ...source, mark: undefined });
  expect([sums?.size, (await readTail(() => undefined)).last.turn]).toEqual([2, 6]);
});

it("believes a clean marker only for its own turn", async () => {
  const { db, memory } = await chained();
  const isClean = (record?: Buffer) => (
    record && memory.records.set("c", record),
    hasCleanMarker(db, { turn: 6, chain: 7 })
  );
  const others = [undefined, cleanMarker(5, 7), cleanMarker(6, 8), cleanMarker(6, 7, 20), flip(cleanMarker(6, 7), -1)];
  expect([others.some((record) => isClean(record)), isClean(cleanMarker(6, 7))]).toEqual([false, true]);
});
