// @module-tag slow
// @module-tag keyspace
/** Entries that expire, over whole nodes in virtual time. The rules T1 to T3 are those of docs/reference/GUARANTEES.md. */
import { describe, expect, it } from "vitest";
import { expiryIn, maxTtlMs, valueIn, withExpiry } from "#protocol/operations/expiry";
import { clientOf, codeOf, ended, serving } from "../locks/clients.ts";

describe("an entry with a time", () => {
  it("is there until its time is over, and then gone for everybody (T1)", async () => {
    const cluster = await serving();
    const [a, b] = [clientOf(cluster, "a").store, clientOf(cluster, "b").store];
    const entry = await ended(cluster, a.put("k", "v", { ttlMs: 2000 }));
    expect(entry.expiresInMs).toBe(2000);
    await cluster.clock.advance(1500);
    const read = await ended(cluster, b.get("k"));
    expect(read).toMatchObject({ value: "v", version: entry.version });
    expect(read?.expiresInMs).toBeGreaterThan(300);
    expect(read?.expiresInMs).toBeLessThan(600);
    await cluster.clock.advance(600);
    expect(await ended(cluster, a.get("k"))).toBeUndefined();
    expect(await ended(cluster, b.list().toArray())).toEqual([]);
    // Gone means gone, also for the next leader.
    cluster.kill((await cluster.serving()).name);
    await cluster.serving();
    expect(await ended(cluster, b.get("k"))).toBeUndefined();
    expect(await ended(cluster, b.create("k", "new"))).toMatchObject({ value: "new" });
  });

  it("does not end early, or a second late, when the leader crashes (T1, T4)", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    await ended(cluster, store.put("k", "v", { ttlMs: 10_000 }));
    await cluster.clock.advance(7000);
    const killedAtMs = cluster.clock.now();
    cluster.kill((await cluster.serving()).name);
    await cluster.serving();
    const electionMs = cluster.clock.now() - killedAtMs;
    await cluster.clock.advance(2900 - electionMs);
    expect(await ended(cluster, store.get("k"))).toMatchObject({ value: "v" });
    await cluster.clock.advance(1200 + electionMs);
    expect(await ended(cluster, store.get("k"))).toBeUndefined();
  });

  it("does not end early when its write was in doubt in an old epoch", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    await cluster.clock.advance(20_000);
    const leader = await cluster.serving();
    for (const name of ["n1", "n2", "n3"]) if (name !== leader.name) cluster.kill(name);
    expect(await codeOf(cluster, store.put("k", "v", { ttlMs: 10_000, timeoutMs: 300 }))).not.toBe("ok");
    cluster.start(["n1", "n2", "n3"].filter((name) => name !== leader.name));
    await cluster.serving();
    const settled = await ended(cluster, store.settle("k"));
    if (settled !== undefined) {
      await cluster.clock.advance(5000);
      expect(await ended(cluster, store.get("k"))).toMatchObject({ value: "v" });
    }
  });

  it("uncovers no older value when it ends (T2)", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    await ended(cluster, store.put("k", "old"));
    await ended(cluster, store.put("k", "new", { ttlMs: 1000 }));
    await cluster.clock.advance(1500);
    expect(await ended(cluster, store.get("k"))).toBeUndefined();
  });

  it("lives on when it is written without a time, or gets another one", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    const { version } = await ended(cluster, store.create("kept", 1, { ttlMs: 1000 }));
    await ended(cluster, store.update("kept", version, 2));
    const touched = await ended(cluster, store.put("touched", { a: 1 }, { ttlMs: 1000 }));
    await ended(cluster, store.touch("touched", 60_000));
    await ended(
      cluster,
      store.modify("modified", () => "m", { ttlMs: 1000 }),
    );
    await cluster.clock.advance(3000);
    expect(await ended(cluster, store.get("kept"))).toEqual({ key: "kept", value: 2, version: expect.any(String) });
    const read = await ended(cluster, store.get("touched"));
    expect(read).toMatchObject({ value: { a: 1 }, version: touched.version });
    expect(await ended(cluster, store.get("modified"))).toBeUndefined();
    // Who has read the old version can still write.
    await ended(cluster, store.update("touched", touched.version, "next"));
    expect(await codeOf(cluster, store.touch("none", 1000))).toBe("PRECONDITION_FAILED");
  });

  it("is told as expired to who watches, soon after its time, though nobody reads it", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    const events: unknown[] = [];
    const watch = store.watch({ prefix: "k" });
    void (async () => {
      for await (const event of watch)
        events.push(event.type === "delete" ? `${event.key} ${event.reason}` : event.type);
    })();
    await cluster.until(() => events.includes("synced"));
    await ended(cluster, store.put("k1", 1, { ttlMs: 1000 }));
    await ended(cluster, store.put("k2", 1));
    await ended(cluster, store.delete("k2"));
    await cluster.clock.advance(1500);
    expect(events).toEqual(["synced", "put", "put", "k2 deleted", "k1 expired"]);
    await ended(cluster, watch.close());
  });

  it("is found by a new leader that nobody asks for it", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    await ended(cluster, Promise.all(["a", "b", "c"].map((key) => store.put(key, key, { ttlMs: 3000 }))));
    cluster.kill((await cluster.serving()).name);
    const { storage } = await cluster.serving();
    await cluster.clock.advance(4000);
    const held = ["a", "b", "c"].map((key) => {
      const read = storage.read("demo", key);
      return read.kind === "found" ? read.object.value : null;
    });
    expect(held).toEqual([null, null, null]);
  });

  it("delays no request when thousands end at the same moment (T3)", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    const keys = Array.from({ length: 3000 }, (_, n) => `k${n}`);
    await ended(cluster, Promise.all(keys.map((key) => store.put(key, 1, { ttlMs: 5000 }))));
    await cluster.clock.advance(5050);
    const from = cluster.clock.now();
    await ended(cluster, store.put("other", 1));
    expect(cluster.clock.now() - from).toBeLessThan(100);
    await cluster.clock.advance(2000);
    expect((await ended(cluster, store.list().toArray())).map(({ key }) => key)).toEqual(["other"]);
  });
});

describe("an entry of a session", () => {
  it("goes when the session ends, and not before", async () => {
    const cluster = await serving();
    const [a, b] = [clientOf(cluster, "a").store, clientOf(cluster, "b").store];
    const session = await ended(cluster, a.session({ ttlMs: 3000 }));
    const entry = await ended(cluster, a.put("services/a", "10.0.0.1", { session }));
    expect(entry.expiresInMs).toBeUndefined();
    await cluster.clock.advance(10_000);
    cluster.kill((await cluster.serving()).name);
    await cluster.serving();
    await cluster.clock.advance(10_000);
    expect(await ended(cluster, b.get("services/a"))).toEqual({ ...entry, key: "services/a" });
    await ended(cluster, session.end());
    await cluster.clock.advance(500);
    expect(await ended(cluster, b.get("services/a"))).toBeUndefined();
    expect(await codeOf(cluster, a.put("services/a", "again", { session }))).toBe("LOCK_LOST");
  });

  it("goes when its process is gone", async () => {
    const cluster = await serving();
    const [a, b] = [clientOf(cluster, "a"), clientOf(cluster, "b").store];
    const session = await ended(cluster, a.store.session({ ttlMs: 3000 }));
    await ended(cluster, a.store.put("services/a", 1, { session }));
    await a.bus.close();
    await cluster.clock.advance(2000);
    expect(await ended(cluster, b.get("services/a"))).toBeDefined();
    await cluster.clock.advance(2500);
    expect(await ended(cluster, b.get("services/a"))).toBeUndefined();
  });
});

describe("arguments", () => {
  it.each([0, -1, -0.5, Number.NaN, Infinity, maxTtlMs + 1, "5"])("ttlMs %j is refused", async (ttlMs) => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    expect(await codeOf(cluster, store.put("k", 1, { ttlMs: ttlMs as number }))).toBe("INVALID_ARGUMENT");
    expect(await codeOf(cluster, store.touch("k", ttlMs as number))).toBe("INVALID_ARGUMENT");
  });

  it("a session of another ensemble, or of somebody's own making, is refused", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    for (const session of [{}, null, { id: "x" }, { id: "x", ttlMs: 1, ensemble: "other" }])
      expect(await codeOf(cluster, store.put("k", 1, { session: session as never }))).toBe("INVALID_ARGUMENT");
  });

  it("the longest ttlMs is read back, also from a leader that shows more than the limit", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    await ended(cluster, store.put("k", 1, { ttlMs: maxTtlMs }));
    const shown = (await cluster.request({ op: "get", key: "k" })).value as Uint8Array;
    expect(Buffer.from(shown).readUIntBE(2, 6)).toBeCloseTo(maxTtlMs, -3);
    expect(await ended(cluster, store.list().toArray())).toMatchObject([
      { value: 1, expiresInMs: expect.closeTo(maxTtlMs, -3) },
    ]);
    const more = Buffer.from(shown);
    more.writeUIntBE(2 * maxTtlMs, 2, 6);
    expect([expiryIn(more)?.ttlMs, [...valueIn(more)]]).toEqual([maxTtlMs, [1]]);
  });

  it("bytes of strangers that look like an expiry are none", () => {
    const value = Uint8Array.of(1, 2, 3);
    const expiry = { ttlMs: 2 ** 40 + 5, session: "s1", sessionTtlMs: 3000 };
    const bytes = withExpiry(expiry, value);
    expect([expiryIn(bytes), [...valueIn(bytes)]]).toEqual([expiry, [1, 2, 3]]);
    for (let length = 0; length < 16; length += 1) expect(expiryIn(bytes.subarray(0, length))).toBeNull();
    expect(expiryIn(withExpiry({ ttlMs: 0, session: "", sessionTtlMs: 0 }, value))).toBeNull();
    expect(expiryIn(withExpiry({ ttlMs: 1, session: "", sessionTtlMs: 2 ** 47 }, value))).toBeNull();
    expect(expiryIn(withExpiry({ ttlMs: 1, session: "no name", sessionTtlMs: 0 }, value))).toBeNull();
    expect(expiryIn(null)).toBeNull();
  });
});
