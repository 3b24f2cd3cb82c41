/** The sweeps and the large store of damage.test.ts. Source: PROTOCOL P8, P18. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { makeBatch, makeObject, makeRecord, shown } from "#test/suites/storage-parts";
import { flipByte, walFile } from "#test/support/damage";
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

  it("notices every flipped byte of the log: it costs one object, or the trust", async () => {
    await fill(0, 6);
    await fill(6, turns, "kill");
    const [original, copy] = [readFileSync(walFile(dir)), `${root}/copy`];
    const end = original.findLastIndex((byte) => byte !== 0);
    const seen = new Set<string>();
    for (let at = 0; at <= end; at += at < 200 ? sized(9, 1) : sized(701, 101)) {
      rmSync(copy, { recursive: true, force: true });
      cpSync(dir, copy, { recursive: true });
      flipByte(walFile(copy), at);
      const store = make(copy);
      const isDistrusted = (await store.open()).distrusted.size > 0;
      const lost = keys.map((key) => shown(store.read("demo", key))).filter((one, n) => one !== `=${valueOf(`k${n}`)}`);
      seen.add(isDistrusted ? `distrusted, ${lost.length <= 1}` : `${lost.join()}, ${store.hasDamage("demo")}`);
      await store.close();
    }
    expect([...seen].sort()).toEqual(["damaged, true", "distrusted, true"]);
  });

  it("finds a damaged table of a large store in the background, and salvages it at the next open", async () => {
    const store = make();
    await store.open();
    for (let part = 0; part < 10; part += 1) {
      const names = Array.from({ length: 1500 }, (_, n) => `${part} ${n}`);
      await store.persist(makeBatch({ objects: names.map((key) => ["demo", makeObject(key, valueOf(key))]) }));
    }
    await store.persist(makeBatch({ records: { "demo/n1": makeRecord(1) } }));
    await store.close();
    await compact(false);
    const tables = readdirSync(`${dir}/objects`).map((name) => `${dir}/objects/${name}`);
    const table = tables.find((path) => readFileSync(path).includes("5 700....")) ?? "";
    flipByte(table, readFileSync(table).indexOf("5 700....") + 6);
    const failures: unknown[] = [];
    await store.open({ damaged: () => undefined, failed: (error) => failures.push(error) });
    expect(events).toEqual([]);
    await expect(store.scrub()).rejects.toMatchObject({ code: "CORRUPT" });
    expect(failures).toHaveLength(1);
    await store.close();
    expect([(await store.open()).distrusted.size, store.hasDamage("demo")]).toEqual([0, true]);
    expect((await store.verify("demo")).keys).toEqual(["5 700"]);
    await store.close();
  });

  it("leaves a few large tables to the scrub too, so that a start takes no longer for them", async () => {
    const store = make();
    await store.open();
    for (let part = 0; part < 3; part += 1) {
      const names = Array.from({ length: 4000 }, (_, n) => `${part} ${n}`);
      await store.persist(makeBatch({ objects: names.map((key) => ["demo", makeObject(key, key.padEnd(1800, "."))]) }));
    }
    await store.close();
    const tables = readdirSync(`${dir}/objects`).flatMap((name) =>
      name.endsWith(".ldb") ? `${dir}/objects/${name}` : [],
    );
    expect(tables.length).toBeLessThan(8);
    const table = tables.find((path) => readFileSync(path).includes("1 700....")) ?? "";
    flipByte(table, readFileSync(table).indexOf("1 700....") + 6);
    await store.open();
    expect(events).toEqual([]);
    await expect(store.scrub()).rejects.toMatchObject({ code: "CORRUPT" });
    await store.close();
  });

  it.each(["after a clean stop", "after a kill"])(
    "never calls a key absent that a damaged table held, unless it says that it lost something: %s",
    async (stop) => {
      await fill(0, turns);
      // From the log into a table, whose index, filter and data any byte may hit.
      await compact(stop === "after a kill");
      const table = readdirSync(`${dir}/objects`).find((name) => name.endsWith(".ldb"));
      const original = readFileSync(`${dir}/objects/${table}`);
      const copy = `${root}/copy`;
      const seen = { whole: 0, told: 0, damaged: 0 };
      // Data blocks thinly, the last kilobyte (segments, turns, index, footer) closely.
      for (let at = 0; at < original.length; at += at < original.length - 1200 ? 4999 : 41) {
        rmSync(copy, { recursive: true, force: true });
        cpSync(dir, copy, { recursive: true });
        const bytes = Buffer.from(original);
        bytes[at] = (bytes[at] ?? 0) ^ 0x41;
        writeFileSync(`${copy}/objects/${table}`, bytes);
        const store = make(copy);
        const { distrusted } = await store.open();
        const kinds = new Set(keys.map((key) => store.read("demo", key).kind));
        for (const key of keys) {
          const found = shown(store.read("demo", key));
          expect(["absent", "damaged", `=${valueOf(key)}`], `byte ${at}`).toContain(found);
        }
        expect(kinds.has("absent") && distrusted.size === 0, `byte ${at}`).toBe(false);
        seen[distrusted.size > 0 ? "told" : kinds.has("damaged") ? "damaged" : "whole"] += 1;
        await store.close();
      }
      if (seen.told + seen.damaged <= 5) throw new Error(`too little was noticed: ${JSON.stringify(seen)}`);
    },
  );
});
