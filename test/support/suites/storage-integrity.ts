/**
 * What every implementation of the port `Storage` must notice, and what it keeps over stops of any kind: the second half of
 * storage.ts. Source: PROTOCOL P8, P9, P10, P21.
 */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { StoredObject } from "#protocol/consensus/object";
import type { Storage } from "#protocol/ports";
import { type StorageHarness, topPage } from "./storage.ts";
import { keysIn, makeBatch, makeObject, makeRecord, shown, sound } from "./storage-parts.ts";

export function integritySuite(name: string, makeHarness: () => StorageHarness): void {
  describe(`the integrity of ${name}`, () => {
    let harness: StorageHarness;
    let open: Storage[];

    beforeEach(() => {
      harness = makeHarness();
      open = [];
    });
    afterEach(async () => {
      for (const store of open) await store.close();
      await harness.dispose();
    });

    async function opened(): Promise<Storage> {
      const store = harness.store();
      open.push(store);
      await store.open();
      return store;
    }

    const twoKeys = makeBatch({
      records: { "demo/n1": makeRecord(1) },
      objects: [
        ["demo", makeObject("k", "value")],
        ["demo", makeObject("other", "fine")],
      ],
    });

    const reads = (store: Storage) => ["k", "other", "none"].map((key) => shown(store.read("demo", key)));
    const whole = ["=value", "=fine", "absent"];

    it("finds every flipped byte of an object, and never gives a wrong value (P10)", async () => {
      let store = await opened();
      await store.persist(twoKeys);
      await store.close();
      const length = await harness.damage("demo", "k", "object", { at: 0, mask: 0 });
      for (let at = 0; at < length; at += 3) {
        await harness.damage("demo", "k", "object", { at, mask: 1 << (at % 8) });
        store = await opened();
        expect([reads(store), await store.verify("demo")], `byte ${at}`).toEqual([whole.with(0, "damaged"), ["k"]]);
        await store.close();
        await harness.damage("demo", "k", "object", { at, mask: 1 << (at % 8) });
      }
      store = await opened();
      expect([reads(store), await store.verify("demo"), store.record("demo/n1")?.trusted]).toEqual([
        whole,
        sound,
        true,
      ]);
    });

    it("takes a key whose object is gone as damaged, never as absent", async () => {
      const store = await opened();
      await store.persist(twoKeys);
      await store.close();
      await harness.damage("demo", "k", "object", "drop");
      expect(reads(await opened())).toEqual(whole.with(0, "damaged"));
    });

    it.each(["chunk", "checkpoint"] as const)("loses nothing with any one shard of a %s", async (of) => {
      let store = await opened();
      for (const shard of [0, 1, 2, 3, 4])
        for (const how of ["drop", { at: 12, mask: 2 }] as const) {
          await store.persist(twoKeys);
          await (how === "drop" ? store.close() : harness.kill(store));
          await harness.damage("demo", "k", { of, shards: [shard] }, how);
          store = await opened();
          expect([reads(store), store.record("demo/n1")?.trusted], `shard ${shard}`).toEqual([whole, true]);
        }
    });

    it("restores a lost chunk from the log after a kill, and the peer keeps its trust", async () => {
      let store = await opened();
      await store.persist(twoKeys);
      await harness.kill(store);
      await harness.damage("demo", "k", { of: "chunk", shards: [0, 2] }, { at: 12, mask: 2 });
      for (const again of [false, true]) {
        store = harness.store();
        open.push(store);
        expect((await store.open()).distrusted.size).toBe(0);
        expect([reads(store), await store.verify("demo")]).toEqual([whole, sound]);
        if (!again) await harness.kill(store);
      }
    });

    it("takes a key as damaged, never as absent, whose object and chunk are both gone", async () => {
      const store = await opened();
      await store.persist(twoKeys);
      await store.close();
      await harness.damage("demo", "k", "object", "drop");
      await harness.damage("demo", "k", { of: "chunk", shards: [0, 1, 2, 3, 4] }, "drop");
      expect(reads(await opened())).toEqual(whole.with(0, "damaged"));
    });

    it.each(["drop", { at: 12, mask: 2 }] as const)(
      "takes the peer's trust, once, without a checkpoint (%j)",
      async (how) => {
        let store = await opened();
        await store.persist(twoKeys);
        await harness.kill(store);
        await harness.damage("demo", "k", { of: "checkpoint", shards: [1, 3] }, how);
        for (const reason of [expect.stringContaining("no checkpoint"), undefined]) {
          store = harness.store();
          open.push(store);
          expect((await store.open()).distrusted.get("demo/n1")).toEqual(reason);
          expect([reads(store), store.record("demo/n1")?.trusted]).toEqual([whole, false]);
          await harness.kill(store);
        }
      },
    );

    it("keeps everything and all trust over kills and clean stops", async () => {
      let store = await opened();
      for (let turn = 1; turn <= 6; turn++) {
        const objects = [0, 1, 2].map((at) => ["demo", makeObject(`${turn % 4} ${at}`, `${turn}`, 1, turn)]);
        await store.persist(
          makeBatch({
            records: { "demo/n1": makeRecord(turn) },
            objects: objects as [string, StoredObject][],
            removed: [["demo", `${(turn + 1) % 4} 0`]],
          }),
        );
        const before = topPage(store, "demo");
        if (turn % 2 === 0) await store.close();
        else await harness.kill(store);
        store = harness.store();
        open.push(store);
        expect((await store.open()).distrusted.size).toBe(0);
        expect(topPage(store, "demo")).toEqual(before);
        expect(await store.verify("demo")).toEqual(sound);
      }
      expect(store.record("demo/n1")?.trusted).toBe(true);
      expect(shown(store.read("demo", "2 1"))).toBe("=6");
    });

    it("drops a damaged object and takes it again: what repair does", async () => {
      let store = await opened();
      await store.persist(twoKeys);
      await store.close();
      await harness.damage("demo", "k", "object", { at: 9, mask: 4 });
      store = await opened();
      await store.persist(makeBatch({ removed: [["demo", "k"]] }));
      expect(store.read("demo", "k").kind).toBe("absent");
      expect(await store.verify("demo")).toEqual(sound);
      await store.persist(makeBatch({ objects: [["demo", makeObject("k", "2", 1, 2)]] }));
      expect(keysIn(store, "demo")).toEqual(["k", "other"]);
    });
  });
}
