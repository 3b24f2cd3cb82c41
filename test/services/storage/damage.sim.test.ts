/** The sweeps and the large store of damage.test.ts. Source: PROTOCOL P8, P18. */
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { openLevel } from "#services/storage/leveldb/open";
import { SeededRandom } from "#simulation/random";
import { makeBatch, makeObject, makeRecord, shown } from "#test/support/suites/storage-parts";
import { flipByte, putBack, walFile } from "#test/support/damage";
import { sized } from "#test/support/short-run";
import {
  compact,
  dir,
  events,
  fill,
  keys,
  look,
  make,
  root,
  turns,
  useDirectory,
  valueOf,
} from "./damaged-directory.ts";
import { times } from "./trace.ts";

useDirectory();

describe("a damaged directory", () => {
  it("is distrusted, for good, when an erased part of the log drops turns", async () => {
    await fill(0, turns, "kill");
    const original = readFileSync(walFile(dir));
    const copy = `${root}/copy`;
    for (let at = 0; at < turns * 2000; at += 2503) {
      rmSync(copy, { recursive: true, force: true });
      cpSync(dir, copy, { recursive: true });
      writeFileSync(walFile(copy), Buffer.from(original).fill(0, at, at + 4096));
      const [first, second] = [await look(copy), await look(copy)];
      expect(first.reason, `byte ${at}`).toMatch(/turn \d+ is missing|lacks turn 12|does not continue/);
      // The loss is recorded: the next start finds nothing, and the peer still has no trust.
      expect([first.record?.trusted, second.record?.trusted, second.reason]).toEqual([false, false, undefined]);
    }
  });

  it("notices every flipped byte of the log: it costs one object, or in the tail the trust", async () => {
    await fill(0, 6);
    const tailAt = readFileSync(walFile(dir)).findLastIndex((byte) => byte !== 0) + 1;
    await fill(6, turns, "kill");
    const [original, copy] = [readFileSync(walFile(dir)), `${root}/copy`];
    const end = original.findLastIndex((byte) => byte !== 0);
    const seen = new Set<string>();
    for (let at = 0; at <= end; at++) {
      // The first frame, and the first one of the tail, are sampled closely.
      if (at % (at % tailAt < 200 ? sized(19, 1) : sized(1401, 101)) !== 0) continue;
      rmSync(copy, { recursive: true, force: true });
      cpSync(dir, copy, { recursive: true });
      flipByte(walFile(copy), at);
      const store = make(copy);
      const isDistrusted = (await store.open()).distrusted.size > 0;
      await store.scrub();
      const lost = keys.map((key) => shown(store.read("demo", key))).filter((one, n) => one !== `=${valueOf(`k${n}`)}`);
      const cost = isDistrusted
        ? `distrusted, ${lost.length <= 1}`
        : `${lost.join() || "nothing"}, ${store.hasDamage("demo")}`;
      seen.add(`${at < tailAt ? "before" : "tail"}: ${cost}`);
      await store.close();
    }
    expect([...seen].sort()).toEqual([
      "before: damaged, true",
      "before: nothing, false",
      "tail: damaged, true",
      "tail: distrusted, true",
    ]);
  });

  it("finds a damaged table of a large store in the background, and salvages it at the next open", async () => {
    const store = make();
    await store.open();
    // The long keys make the stored index larger than what a start verifies at once.
    const nameOf = (part: number, n: number) => `${part} ${n}`.padEnd(1000, ".");
    for (let part = 0; part < 10; part += 1)
      await store.persist(makeBatch({ objects: times(1500, (n) => ["demo", makeObject(nameOf(part, n), "v")]) }));
    await store.persist(makeBatch({ records: { "demo/n1": makeRecord(1) } }));
    await store.close();
    await compact(false);
    const tables = readdirSync(`${dir}/objects`).map((name) => `${dir}/objects/${name}`);
    const table = tables.find((path) => readFileSync(path).includes("5 700....")) ?? "";
    flipByte(table, readFileSync(table).indexOf("5 700....") + 6);
    const failures: unknown[] = [];
    await store.open({ damaged: () => undefined, failed: (error) => failures.push(error) });
    expect([events.filter(({ type }) => type !== "indexRestored"), shown(store.read("demo", nameOf(5, 700)))]).toEqual([
      [],
      "=v",
    ]);
    await expect(store.scrub()).rejects.toMatchObject({ code: "CORRUPT" });
    expect(failures).toHaveLength(1);
    await store.close();
    expect([(await store.open()).distrusted.size, events.some(({ type }) => type === "salvaged")]).toEqual([0, true]);
    expect([await store.verify("demo"), store.size("demo")?.keys]).toEqual([[], 15_000]);
    await store.close();
  });

  it("leaves a few large tables to the scrub too, so that a start takes no longer for them", async () => {
    await fill(0, turns);
    const level = await openLevel(`${dir}/objects`, false);
    for (const part of [1, 2, 3]) await level.put(Buffer.from(`z${part}`), Buffer.alloc(6 * 2 ** 20, `filler ${part}`));
    await level.close();
    await compact(false);
    const tables = readdirSync(`${dir}/objects`).flatMap((name) =>
      name.endsWith(".ldb") ? `${dir}/objects/${name}` : [],
    );
    expect(tables.length).toBeLessThan(8);
    const table = tables.find((path) => readFileSync(path).includes("filler 2")) ?? "";
    flipByte(table, readFileSync(table).indexOf("filler 2") + 6);
    const store = make();
    await store.open();
    expect(events).toEqual([]);
    await expect(store.scrub()).rejects.toMatchObject({ code: "CORRUPT" });
    await store.close();
  });

  it.each(["after a clean stop", "after a kill"])("loses no key through a damaged table: %s", async (stop) => {
    await fill(0, turns);
    // From the log into a table, whose index, filter and data any byte may hit.
    await compact(stop === "after a kill");
    const table = readdirSync(`${dir}/objects`).find((name) => name.endsWith(".ldb"));
    const original = readFileSync(`${dir}/objects/${table}`);
    const copy = `${root}/copy`;
    let noticed = 0;
    for (
      let at = 0;
      at < original.length;
      at += at < 60 || at > original.length - 400 ? sized(19, 1) : sized(1499, 41)
    ) {
      rmSync(copy, { recursive: true, force: true });
      cpSync(dir, copy, { recursive: true });
      const bytes = Buffer.from(original);
      bytes[at] = (bytes[at] ?? 0) ^ 0x41;
      writeFileSync(`${copy}/objects/${table}`, bytes);
      events.length = 0;
      const store = make(copy);
      const { distrusted } = await store.open();
      const values = keys.map((key) => shown(store.read("demo", key)));
      expect(values, `byte ${at}`).toEqual(keys.map((key) => `=${valueOf(key)}`));
      expect(distrusted, `byte ${at}`).toEqual(new Map());
      noticed += events.length > 0 ? 1 : 0;
      await store.close();
    }
    expect(noticed).toBeGreaterThan(5);
  });
});

it.each(["closed", "killed"])("a flipped byte of a %s store changes no value, and hides no key", async (stop) => {
  const [random, expected, copy] = [new SeededRandom(`flips ${stop}`), new Map<string, string>(), `${root}/copy`];
  const store = make(dir, { checkpointBytes: 200_000, largeValueBytes: 200 });
  await store.open();
  await store.persist(makeBatch({ records: { "demo/n1": makeRecord(1) } }));
  for (let turn = 1; turn <= 101; turn += 1) {
    if (turn === 100) await store.checkpoint();
    const [gone, ...written] = new Set(Array.from({ length: 12 }, () => `k${random.below(400)}`));
    const objects = written.map((key) => makeObject(key, `${key} ${turn}`.padEnd(random.pick([10, 300])), 1, turn));
    await store.persist(makeBatch({ objects: objects.map((one) => ["demo", one]), removed: [["demo", gone!]] }));
    for (const { key, value } of objects) expected.set(key, `=${Buffer.from(value!).toString()}`);
    expected.set(gone!, "absent");
  }
  // The release waits for the background work, so that no file changes during the copy.
  await store.release("unused", false);
  putBack(dir, `${root}/killed`);
  await store.close();
  putBack(dir, `${root}/closed`);
  const paths = readdirSync(`${root}/${stop}`, { recursive: true, encoding: "utf8" }).filter((name) => {
    const found = statSync(`${root}/${stop}/${name}`);
    return found.isFile() && found.size > 0 && !/LOG|owner/.test(name);
  });
  paths.sort();
  for (let flip = 0; flip < sized(30, 1000); flip += 1) {
    putBack(`${root}/${stop}`, copy);
    const path = `${copy}/${paths[flip % paths.length]}`;
    const at = random.below(readFileSync(path).findLastIndex((byte) => byte !== 0) + 1);
    flipByte(path, at, random.below(8));
    const again = make(copy);
    const { distrusted } = await again.open();
    const differences = [...expected].flatMap(([key, value]) => {
      const found = shown(again.read("demo", key));
      return found === value ? [] : [found];
    });
    await again.close();
    // Only a frame after the last checkpoint can take the knowledge of its keys with it.
    if (distrusted.size > 0) expect([stop, path]).toEqual(["killed", walFile(`${root}/${stop}`).replace(stop, "copy")]);
    else expect([[], ["damaged"]], `byte ${at} of ${path}`).toContainEqual(differences);
  }
});
