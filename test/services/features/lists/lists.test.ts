// @module-tag slow
// @module-tag keyspace
/** Lists over whole nodes in virtual time. The rules S1 to S4 are those of docs/reference/GUARANTEES.md. */
import { describe, expect, it } from "vitest";
import { decodePage, encodePage, openPage, type PageReader } from "#protocol/operations/list";
import { clientOf, codeOf, ended, serving } from "../locks/clients.ts";

it.each([true, false])("a page comes back from its bytes; joined head: %s", (isJoined) => {
  const entries = [Uint8Array.of(1, 2), null].map((value, n) => ({ key: `😀${n}`, version: `1.${n}`, value }));
  const page = { entries, next: "k", isSame: false };
  expect(decodePage(openPage(encodePage(page, isJoined)) as PageReader)).toEqual(page);
});

it.each(
  [
    null,
    [1, []],
    ["", [null]],
    ["", [1, 1], false, "ab"],
    ["", [1, 1, 5], false, "ab"],
    ["", [1, 1, "0"], false, "ab"],
  ].map((head) => JSON.stringify(head)),
)("the head %s makes no page", (head) => {
  expect(openPage(Buffer.from(`\0\0\0${String.fromCharCode(head.length)}${head}`))).toBeNull();
});

it("clear deletes nothing if its selector lacks its value by mistake", async () => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  await ended(cluster, store.put("k", 1));
  for (const selector of [
    { key: undefined },
    { prefix: undefined },
    { key: null },
    { start: "a", end: undefined },
    [],
    Promise.resolve({ key: "other" }),
  ])
    await expect(ended(cluster, store.clear(selector as never))).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  expect(await ended(cluster, store.get("k"))).toMatchObject({ value: 1 });
});

it("an error says that a number was given as text", async () => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  expect(() => store.list({}, { limit: "5" as never })).toThrow('not the text "5"');
  await expect(ended(cluster, store.put("k", 1, { ttlMs: "1000" as never }))).rejects.toThrow('not the text "1000"');
});

describe("a list", () => {
  it("gives Buffers of each size, and other values between them", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    const values = [0, 255, 256, 65_536].flatMap((size) => [Buffer.alloc(size, 0xc4), { size }]);
    await ended(cluster, Promise.all(values.map((value, n) => store.put(`k${n}`, value))));
    expect((await ended(cluster, store.list().toArray())).map(({ value }) => value)).toEqual(values);
  });

  it("has all keys of its selection in order, in pages that another process can go on with", async () => {
    const cluster = await serving();
    const [a, b] = [clientOf(cluster, "a").store, clientOf(cluster, "b").store];
    const keys = Array.from({ length: 30 }, (_, n) => `job/${String(n).padStart(2, "0")}`);
    await ended(cluster, Promise.all([...keys, "jobs", "a", "z"].map((key) => a.put(key, { key }))));
    await ended(cluster, a.delete("job/07"));
    const left = keys.filter((key) => key !== "job/07");

    const all = await ended(cluster, b.list({ prefix: "job/" }).toArray());
    expect(all.map(({ key }) => key)).toEqual(left);
    expect(all[0]).toEqual(await ended(cluster, a.get("job/00")));
    const first = a.list({ prefix: "job/" }, { limit: 10 });
    const page = await ended(cluster, first.toArray());
    const rest = await ended(cluster, b.list({ prefix: "job/" }, { cursor: first.cursor, values: false }).toArray());
    expect([...page, ...rest].map(({ key }) => key)).toEqual(left);
    expect(rest[0]?.value).toBeUndefined();

    const named = async (...args: Parameters<typeof a.list>) =>
      (await ended(cluster, a.list(...args).toArray())).map(({ key }) => key);
    expect(await named({ start: "job/28", end: "jobs" })).toEqual(["job/28", "job/29"]);
    expect(await named({ prefix: "job/" }, { reverse: true, limit: 2 })).toEqual(["job/29", "job/28"]);
    expect(await named({ key: "a" })).toEqual(["a"]);
    expect(await named({ start: "k" })).toEqual(["z"]);
    expect(await named()).toEqual(["a", ...left, "jobs", "z"]);
    expect((await ended(cluster, a.getMany(["z", "none", "a"]))).map((entry) => entry?.key)).toEqual([
      "z",
      undefined,
      "a",
    ]);
    expect(await ended(cluster, a.clear({ prefix: "job/" }))).toBe(29);
    expect(await named()).toEqual(["a", "jobs", "z"]);
    expect(await codeOf(cluster, (async () => a.list({ prefix: "a" }, { cursor: first.cursor }))())).toBe(
      "INVALID_ARGUMENT",
    );
  });

  it("goes on right behind its last entry, also if deleted keys followed that (seed 9100080)", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    await ended(cluster, Promise.all([store.put("a", 1), store.delete("b"), store.put("c", 1)]));
    const first = store.list({}, { limit: 1 });
    await ended(cluster, first.toArray());
    await ended(cluster, store.put("b", 1));
    expect(await ended(cluster, store.list({}, { cursor: first.cursor }).toArray())).toHaveLength(2);
  });

  it("shows one moment: pairs that are written together are never crossed (S1)", async () => {
    const cluster = await serving();
    const [a, b] = [clientOf(cluster, "a").store, clientOf(cluster, "b").store];
    await ended(cluster, Promise.all([a.put("pair/left", 0), a.put("pair/right", 0)]));
    let isOver = false;
    const writing = (async () => {
      for (let n = 1; n < 200; n += 1) {
        await a.put("pair/left", n);
        await a.put("pair/right", n);
      }
      isOver = true;
    })();
    const seen: number[] = [];
    while (!isOver) {
      const [left, right] = (await ended(cluster, b.list({ prefix: "pair/" }).toArray())).map(({ value }) =>
        Number(value),
      );
      expect([0, 1]).toContain((left ?? 0) - (right ?? 0));
      seen.push(left ?? 0);
    }
    await ended(cluster, writing);
    expect(seen.length).toBeGreaterThan(20);
    expect(seen).toEqual(seen.toSorted((x, y) => x - y));
  });

  it("says that a key is gone only when a quorum of this epoch has its tombstone", async () => {
    const cluster = await serving();
    const a = clientOf(cluster, "a").store;
    await ended(cluster, a.put("k", 1));
    await ended(cluster, a.delete("k"));
    // The follower's copy of the new leader would settle the tombstone before the list (R17).
    cluster.loses = (_, { sender, messages }) =>
      cluster.states()[sender] !== "leading" && messages.some(({ type }) => type === "exchange");
    cluster.kill((await cluster.serving()).name);
    await cluster.serving();
    await cluster.clock.advance(500);
    const before = cluster.counts.get("put") ?? 0;
    expect(await ended(cluster, a.list({ key: "k" }).toArray())).toEqual([]);
    const after = cluster.counts.get("put") ?? 0;
    expect(after).toBeGreaterThan(before);
    expect(await ended(cluster, a.list({ key: "k" }).toArray())).toEqual([]);
    expect(cluster.counts.get("put")).toBe(after);
  });

  it("survives a change of leader, and values larger than a page", async () => {
    const cluster = await serving();
    const a = clientOf(cluster, "a").store;
    const large = "x".repeat(200_000);
    await ended(cluster, Promise.all(Array.from({ length: 8 }, (_, n) => a.put(`large/${n}`, large))));
    const listing = a.list({ prefix: "large/" })[Symbol.asyncIterator]();
    expect((await ended(cluster, listing.next())).value.key).toBe("large/0");
    cluster.kill((await cluster.serving()).name);
    const rest: string[] = [];
    for (
      let next = await ended(cluster, listing.next());
      next.done !== true;
      next = await ended(cluster, listing.next())
    )
      rest.push(next.value.key);
    expect(rest).toEqual(Array.from({ length: 7 }, (_, n) => `large/${n + 1}`));
  });

  it("comes to its end while keys are added to it all the time (S2)", async () => {
    const cluster = await serving();
    const [a, b] = [clientOf(cluster, "a").store, clientOf(cluster, "b").store];
    let isOver = false;
    const acknowledged: string[] = [];
    const add = async (writer: number): Promise<void> => {
      // At no time is nothing under way.
      await new Promise((resolve) => void cluster.clock.setTimer(() => resolve(null), writer));
      for (let n = 0; !isOver; n += 1) {
        const key = `log/${String(n).padStart(4, "0")}/${writer}`;
        await a.put(key, n);
        acknowledged.push(key);
      }
    };
    const writing = Array.from({ length: 12 }, (_, writer) => add(writer));
    await cluster.clock.advance(200);
    for (let turn = 0; turn < 10; turn += 1) {
      const before = [...acknowledged];
      const listed = await ended(cluster, b.list({ prefix: "log/" }, { timeoutMs: 300, limit: 5000 }).toArray());
      const keys = listed.map(({ key }) => key);
      expect(keys).toEqual([...new Set(keys)].toSorted());
      expect(before.filter((key) => !keys.includes(key))).toEqual([]);
      await cluster.clock.advance(20);
    }
    isOver = true;
    await ended(cluster, Promise.all(writing));
  });

  it("has each key once over many pages, forwards, backwards and in a watch (S2)", async () => {
    const cluster = await serving();
    const [a, b] = [clientOf(cluster, "a").store, clientOf(cluster, "b").store];
    const keys = Array.from({ length: 450 }, (_, n) => `k${String(n).padStart(3, "0")}`);
    await ended(cluster, Promise.all(keys.map((key) => a.put(key, 1))));
    const named = async (...args: Parameters<typeof a.list>) =>
      (await ended(cluster, b.list(...args).toArray())).map(({ key }) => key);
    expect(await named()).toEqual(keys);
    expect(await named({ prefix: "k" }, { reverse: true })).toEqual(keys.toReversed());
    expect(await named({ prefix: "k" }, { limit: 401 })).toEqual(keys.slice(0, 401));
    const mirror = await ended(cluster, b.mirror());
    expect([...mirror.entries()].map(({ key }) => key)).toEqual(keys);
  });

  it("fits into a message, whatever the keys, the values and the server's limit", async () => {
    const cluster = await serving();
    const a = clientOf(cluster, "a").store;
    // Each of these characters takes six bytes in a page.
    const odd = Array.from({ length: 200 }, (_, n) => `odd${String(n).padStart(3, "0")}${"\u0001".repeat(1000)}`);
    await ended(cluster, Promise.all(odd.map((key) => a.put(key, 1))));
    expect((await ended(cluster, a.list({ prefix: "odd" }).toArray())).map(({ key }) => key)).toEqual(odd);
    cluster.network.maxFrameBytes = 64 * 1024;
    const values = Array.from({ length: 9 }, (_, n) => a.put(`big${n}`, "x".repeat(40_000)));
    await ended(cluster, Promise.all(values));
    expect(await ended(cluster, a.list({ prefix: "big" }).toArray())).toHaveLength(9);
  });

  it("takes keys and ranges up to their limits, in the order of UTF-8, and can be read twice", async () => {
    const cluster = await serving();
    const a = clientOf(cluster, "a").store;
    const [longest, emoji, high] = ["k".repeat(1024), "\u{1f600}", "\uffee"];
    await ended(cluster, Promise.all([longest, emoji, high].map((key) => a.put(key, 1))));
    const keysOf = async (listing: ReturnType<typeof a.list>) =>
      (await ended(cluster, listing.toArray())).map(({ key }) => key);
    expect(await keysOf(a.list({ key: longest }))).toEqual([longest]);
    expect(await keysOf(a.list({ start: high, end: "\u{1f601}" }))).toEqual([high, emoji]);
    expect(() => a.list({ start: emoji, end: high })).toThrow("reversed");
    expect(await keysOf(a.list({ start: "k", end: "k" }))).toEqual([]);
    const all = a.list();
    expect([await keysOf(all), await keysOf(all)]).toEqual([
      [longest, high, emoji],
      [longest, high, emoji],
    ]);
  });
});
