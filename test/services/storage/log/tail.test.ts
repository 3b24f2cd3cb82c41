/** Which bad frames are torn writes, and which are losses. Source: docs/internals/STORAGE.md. */
import { describe, expect, it } from "vitest";
import { type ChainPosition, headerBytes, NewFrame } from "#services/storage/log/frame";
import { Log } from "#services/storage/log/log";
import { logStart, readTail } from "#services/storage/log/tail";
import { makeObject } from "#test/support/suites/storage-parts";
import { flip, tracedMemory } from "../trace.ts";

const start = { turn: 5, chain: 77, file: 1, offset: headerBytes };

/** Writes a log after turn 5, in which `t` is a turn and `|` begins a new file. */
async function logOf(shape: string) {
  const { files, bytesOf, put, memory } = await tracedMemory();
  const log = new Log(files, "memory/log");
  const turns = new Map<number, ChainPosition & { end: number; bytes: () => Buffer }>();
  let position: ChainPosition = start;
  for (const step of `|${shape}`) {
    if (step === "|") {
      await log.roll(position)();
      continue;
    }
    const { file, offset } = log.end;
    const objects = [{ ensemble: "a", object: makeObject(`k${position.turn}`, "value") }];
    const frame = new NewFrame({ removed: [], objects }, log.end, 100);
    position = frame.seal(position, () => new Uint8Array(16));
    await log.append(frame)();
    const bytes = () => bytesOf(`log/00000${file}.wal`).subarray(offset, offset + frame.length);
    turns.set(position.turn, { ...position, end: log.end.offset, bytes });
  }
  const turn = (number: number) => turns.get(number)!;
  const read = async (mark?: ChainPosition, from = start, wasClosed = false) => {
    const source = { files, log: await new Log(files, "memory/log").list(), mark, wasClosed };
    const shown: string[] = [];
    const { last, newest, damaged, ...rest } = await readTail(source, from, (frame) => {
      shown.push(`${frame.turn}${frame.isBodyIntact ? "" : " damaged"}`);
    });
    expect(damaged.map((one) => `${one.turn} damaged`)).toEqual(shown.filter((one) => one.includes("damaged")));
    expect(String(newest?.turn)).toBe(String(shown.at(-1)?.split(" ")[0]));
    return { frames: shown.join(), last: last.turn, ...rest };
  };
  return { turn, read, bytesOf, put, remove: (file: number) => memory.files.delete(`memory/log/00000${file}.wal`) };
}

const sound = { problem: undefined, isEmpty: false };

describe("a frame with a bad body", () => {
  it("is a torn write if it is the last one, and the mark is behind it", async () => {
    const { turn, read } = await logOf("tt");
    flip(turn(7).bytes(), -1);
    for (const mark of [undefined, start, turn(6)])
      expect(await read(mark)).toEqual({ ...sound, frames: "6", last: 6 });
  });

  it.each([
    ["the mark has its turn", "tt", 7, "6,7 damaged"],
    ["a later turn follows it", "ttt", 6, "6,7 damaged,8"],
    ["only the start of the next file follows it", "tt|", 6, "6,7 damaged"],
  ])("was synced, and is damage, if %s", async (_, shape, marked, frames) => {
    const { turn, read } = await logOf(shape);
    flip(turn(7).bytes(), -1);
    expect(await read(turn(marked))).toMatchObject({ ...sound, frames });
  });

  it("was synced, and is damage, if a later turn follows it and there is no mark", async () => {
    const { turn, read } = await logOf("ttt");
    flip(turn(7).bytes(), -1);
    expect(await read()).toEqual({ ...sound, frames: "6,7 damaged,8", last: 8 });
  });
});

it("follows the turns over several files, wherever the mark is", async () => {
  const { turn, read } = await logOf("t|t||t");
  for (const mark of [undefined, { turn: 4, chain: 1 }, start, turn(6), turn(8)])
    expect(await read(mark)).toEqual({ ...sound, frames: "6,7,8", last: 8 });
  expect(await read(turn(8), { ...start, ...turn(6), file: 2 })).toEqual({ ...sound, frames: "7,8", last: 8 });
  const within = { ...turn(7), file: 2, offset: turn(7).end };
  expect(await read(turn(8), within)).toEqual({ ...sound, frames: "8", last: 8 });
});

it.each([
  ["header", 13],
  ["index", 40],
])("reports a turn whose %s is damaged, and keeps the turns after it", async (_, at) => {
  const { turn, read } = await logOf("ttt");
  flip(turn(7).bytes(), at);
  expect(await read()).toMatchObject({ frames: "6,8", last: 8, problem: "turn 7 is missing from the log" });
});

it("reports a mark that is ahead of the log, or of another history", async () => {
  const { turn, read } = await logOf("tt");
  for (const mark of [{ ...turn(7), turn: 8 }, ...[5, 6, 7].map((number) => ({ turn: number, chain: 1 }))])
    expect((await read(mark)).problem).toContain(`lacks turn ${mark.turn}`);
});

it("reports a checkpoint of another history", async () => {
  const { read } = await logOf("t");
  for (const other of [{ chain: 78 }, { turn: 6 }])
    expect((await read({ ...start, turn: 6 }, { ...start, ...other })).problem).toContain("is another's, or a copy");
});

it("reports a checkpoint of a longer history that points into the zeros after the frames", async () => {
  const { read, turn, put, bytesOf } = await logOf("t");
  await put("log/000001.wal", Buffer.concat([bytesOf("log/000001.wal")], 9000));
  for (const mark of [undefined, turn(6)])
    expect((await read(mark, { turn: 7, chain: 1, file: 1, offset: 5000 })).problem).toContain("does not continue");
  expect((await read(start, { ...turn(6), file: 1, offset: turn(6).end })).problem).toBeUndefined();
});

it("reports a log without the checkpoint's file, or with less of it than the checkpoint has seen", async () => {
  const [noFile, short] = [await logOf("|t"), await logOf("t")];
  noFile.remove(1);
  const beyond = { ...short.turn(6), file: 1, offset: short.turn(6).end + 1 };
  for (const tail of [await noFile.read(), await short.read(undefined, beyond)])
    expect(tail).toMatchObject({ problem: expect.stringContaining("does not continue"), isEmpty: false });
});

it("needs no frame before the checkpoint", async () => {
  const { read, turn } = await logOf("t");
  flip(turn(6).bytes(), 13);
  expect(await read(turn(6), { ...turn(6), file: 1, offset: turn(6).end })).toMatchObject({
    problem: undefined,
    isEmpty: true,
  });
});

it("needs no log only if the store was closed, and the mark has the checkpoint's turn", async () => {
  const { read, remove } = await logOf("");
  remove(1);
  expect(await read(start, start, true)).toEqual({ ...sound, frames: "", last: 5 });
  for (const tail of [read(start), read(undefined, start, true), read({ turn: 4, chain: 1 }, start, true)])
    expect((await tail).problem).toContain("does not continue");
});

it("is empty only with nothing but the start of the newest file", async () => {
  const { read, put } = await logOf("");
  await put("values/000001.vlog.old", "not a file of the log");
  expect((await read()).isEmpty).toBe(true);
  await put("log/000002.wal", "");
  expect(await read()).toMatchObject(sound);
  expect(await (await logOf("|")).read()).toMatchObject(sound);
  const torn = await logOf("t");
  flip(torn.turn(6).bytes(), -1);
  expect(await torn.read()).toMatchObject({ ...sound, frames: "" });
});

it("replays all files without a checkpoint, also across one that was removed", async () => {
  const { read, remove } = await logOf("t|t|t");
  remove(2);
  expect(await read(undefined, logStart)).toMatchObject({ frames: "6,8", last: 8 });
});
