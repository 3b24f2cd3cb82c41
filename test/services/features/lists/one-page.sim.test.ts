/** A short list is one page, and so one point in time (docs/reference/GUARANTEES.md, S5). The nodes run in virtual time. */
import { expect, it } from "vitest";
import type { EnsembleClient, ListOptions, Selector } from "#services/types/public-types";
import { clientOf, ended, serving } from "../locks/clients.ts";
import type { TestCluster } from "../../node/cluster.ts";

const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, n) => `${prefix}${String(n).padStart(4, "0")}`);

async function started() {
  const cluster = await serving();
  const store = clientOf(cluster, "a").store;
  let pages = 0;
  cluster.loses = (_, { messages }) => {
    pages += messages.filter((one) => one.type === "request" && one.op === "list").length;
    // Without a reaper, the tombstones stay.
    return messages.some(({ type }) => type === "reapCheck");
  };
  const putAll = (keys: readonly string[], value: unknown) =>
    ended(cluster, Promise.all(keys.map((key) => store.put(key, value))));
  async function list(selector: Selector, options?: ListOptions) {
    pages = 0;
    const listing = store.list(selector, options);
    const keys = (await ended(cluster, listing.toArray())).map(({ key }) => key);
    return { keys, pages, isConsistent: listing.isConsistent };
  }
  return { cluster, store, putAll, list };
}

/** Moves amounts between the first and the last key of `c/`, and creates and deletes keys between them. @returns the function that stops it. */
function churn(cluster: TestCluster, store: EnsembleClient): () => Promise<unknown> {
  let isOver = false;
  const repeat = async (pauseMs: number, step: (n: number) => Promise<unknown>): Promise<void> => {
    for (let n = 0; !isOver; n += 1) {
      await step(n);
      await new Promise<void>((resolve) => cluster.clock.setTimer(resolve, (n * 7) % (pauseMs + 1)));
    }
  };
  const move = (n: number) => store.atomic().put("c/a", n).put("c/z", -n).commit();
  const flash = (key: string) => store.put(key, 0).then(() => store.delete(key));
  const pair = async (n: number) => {
    await store.atomic().put(`c/b${n}`, 5).put(`c/y${n}`, -5).commit();
    await store.atomic().delete(`c/b${n}`).delete(`c/y${n}`).commit();
  };
  const loops = [
    ...[0, 1, 2].map((pauseMs) => repeat(pauseMs, move)),
    ...[3, 4, 5].map((pauseMs) => repeat(pauseMs, (n) => flash(`c/m${pauseMs}-${n}`))),
    repeat(11, () => flash("c/flag")),
    repeat(2, pair),
  ];
  return () => ((isOver = true), ended(cluster, Promise.all(loops)));
}

it.each([{}, { reverse: true }, { limit: 50 }])(
  "a short list with %o shows no part of a commit while keys come and go",
  async (options) => {
    const { cluster, store, putAll } = await started();
    await putAll(["c/a", "c/z"], 0);
    const stop = churn(cluster, clientOf(cluster, "b").store);
    const [seen, flags] = [new Set<unknown>(), new Set<boolean>()];
    for (let turn = 0; turn < 25; turn += 1) {
      const listing = store.list({ prefix: "c/" }, options);
      const entries = await ended(cluster, listing.toArray());
      const keys = entries.map(({ key }) => key);
      expect(entries.reduce((sum, { value }) => sum + Number(value), 0)).toBe(0);
      expect("reverse" in options ? keys.toReversed() : keys).toEqual([...new Set(keys)].sort());
      flags.add(listing.isConsistent);
      seen.add(entries[0]?.value);
    }
    await stop();
    expect([...flags]).toEqual([true]);
    expect(seen.size).toBeGreaterThan(5);
  },
);

it("a short list is one page across a run of tombstones, also after a cursor and with a new leader", async () => {
  const { cluster, store, putAll, list } = await started();
  await putAll(["a", "b", ...numbered("m", 900), "z"], 1);
  await ended(cluster, store.clear({ prefix: "m" }));
  await list({});
  expect(await list({})).toEqual({ keys: ["a", "b", "z"], pages: 1, isConsistent: true });
  expect(await list({}, { reverse: true })).toEqual({ keys: ["z", "b", "a"], pages: 1, isConsistent: true });
  const first = store.list({}, { limit: 1 });
  await ended(cluster, first.toArray());
  expect(await list({}, { cursor: first.cursor })).toEqual({ keys: ["b", "z"], pages: 1, isConsistent: true });
  cluster.kill((await cluster.serving()).name);
  await ended(cluster, store.get("a"));
  expect(await list({})).toMatchObject({ keys: ["a", "b", "z"], isConsistent: true });
});

it("200 keys in the middle of many are one page", async () => {
  const { putAll, list } = await started();
  const keys = numbered("k", 1000);
  await putAll(keys, 1);
  const selector = { start: "k0100", end: "k0300" };
  for (const reverse of [false, true]) {
    const selected = reverse ? keys.slice(100, 300).reverse() : keys.slice(100, 300);
    expect(await list(selector, { reverse })).toEqual({ keys: selected, pages: 1, isConsistent: true });
  }
});

it("200 entries with 128 KiB of long keys are one page, also beside large values", async () => {
  const { putAll, list } = await started();
  const keys = numbered(`s/${"k".repeat(600)}`, 200);
  await putAll(keys, "v".repeat(47));
  await putAll([...numbered("r", 3), ...numbered("t", 3)], Buffer.alloc(200_000));
  expect(await list({ prefix: "s/" })).toEqual({ keys, pages: 1, isConsistent: true });
});

it("a list of several pages says so, until it is read again", async () => {
  const { cluster, store, putAll, list } = await started();
  await putAll(["a"], 1);
  await putAll(["b", "c"], Buffer.alloc(300_000));
  expect(await list({})).toEqual({ keys: ["a", "b", "c"], pages: 3, isConsistent: false });
  const listing = store.list();
  const flags = async () => {
    const seen = [];
    for await (const { key } of listing) seen.push(`${key} ${listing.isConsistent}`);
    return seen;
  };
  expect(await ended(cluster, flags())).toEqual(["a true", "b false", "c false"]);
  await putAll(["b", "c"], 1);
  expect(await ended(cluster, flags())).toEqual(["a true", "b true", "c true"]);
});

it("a first page ends early if thousands of tombstones would use up its timeout", async () => {
  const { cluster, store, putAll, list } = await started();
  await putAll(["a", "z"], 1);
  for (const prefix of "mnopq")
    await ended(cluster, Promise.all(numbered(prefix, 500).map((key) => store.delete(key))));
  cluster.kill((await cluster.serving()).name);
  await ended(cluster, store.get("a"));
  expect(await list({}, { timeoutMs: 80 })).toMatchObject({ keys: ["a", "z"], isConsistent: false });
});
