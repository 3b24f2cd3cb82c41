/** Lists and watches over whole nodes with thousands of keys, so that a list has many pages. */
import { expect, it, vi } from "vitest";
import { QuorateError } from "#common/errors";
import { compareKeys } from "#protocol/operations/key-order";
import { decodePage, openPage, type PageReader } from "#protocol/operations/list";
import { countersStart, toJsonBytes } from "#protocol/operations/lock";
import type { EnsembleClient } from "#services/types/public-types";
import { isBoundary } from "#services/features/watches/client/span-boundaries";
import { PeerObjects } from "#services/consensus/objects";
import { Store } from "#services/storage/store";
import { clientOf, ended, serving } from "../locks/clients.ts";
import { loseRecord } from "../../node/lose-record.ts";
import { seededRandom, type TestCluster } from "../../node/cluster.ts";

const keys = Array.from({ length: 4000 }, (_, n) => `s/${String(n).padStart(4, "0")}`);
const page = { start: "", end: "", after: "", reverse: false, values: false, limit: 1 };

async function filled(): Promise<{ cluster: TestCluster; store: EnsembleClient }> {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  for (let at = 0; at < keys.length; at += 500)
    await ended(cluster, Promise.all(keys.slice(at, at + 500).map((key) => store.put(key, 1))));
  return { cluster, store };
}

/** Counts the records that all nodes scan. */
function countScanned(): { records: number } {
  const counted = { records: 0 };
  const scan = Reflect.get(Store.prototype, "scan");
  vi.spyOn(Store.prototype, "scan").mockImplementation(async function (this: Store, name, range) {
    const found = await scan.call(this, name, range);
    counted.records += found.keys.length;
    return found;
  });
  return counted;
}

it("the first page of a new leader costs what it contains, and so does one behind many tombstones (S3)", async () => {
  const { cluster, store } = await filled();
  cluster.kill((await cluster.serving()).name);
  await cluster.serving();
  const named = async (...asked: Parameters<typeof store.list>) =>
    (await ended(cluster, store.list(...asked).toArray())).map(({ key }) => key);
  const [scanned, leaves] = [countScanned(), vi.spyOn(PeerObjects.prototype, "leaves")];
  expect(await named({ prefix: "s/200" })).toEqual(keys.slice(2000, 2010));
  expect(scanned.records).toBe(10);
  // The reaper reads a page of the tree now and then.
  expect(leaves.mock.calls.length).toBeLessThan(3);

  expect(await ended(cluster, store.clear({ start: "s/0100", end: "s/3900" }))).toBe(3800);
  expect(await named()).toEqual([...keys.slice(0, 100), ...keys.slice(3900)]);
  for (const reverse of [false, true]) {
    scanned.records = 0;
    const selector = reverse ? { end: "s/3900" } : { start: "s/0100" };
    expect(await named(selector, { limit: 1, reverse })).toEqual([reverse ? "s/0099" : "s/3900"]);
    expect(scanned.records).toBe(1);
  }
});

it("a list does not skip tombstones that no quorum has (S1)", async () => {
  const { cluster, store } = await filled();
  await ended(cluster, store.clear({ end: "s/0500" }));
  await ended(cluster, store.clear({ start: "s/0501", end: "s/1000" }));
  await ended(cluster, store.list().toArray());
  cluster.loses = (_, { messages }) => messages.some(({ type }) => type === "put");
  await ended(cluster, store.delete("s/0500", { timeoutMs: 50 }).catch(String));
  await expect(ended(cluster, store.list({}, { limit: 1, timeoutMs: 200 }).toArray())).rejects.toThrow(QuorateError);
});

it("a repeated list shows each change, and reads no page that has none (S1, S2)", async () => {
  const { cluster, store } = await filled();
  const model = new Map<string, unknown>(keys.map((key) => [key, 1]));
  // The removal of a tombstone would count as a change.
  cluster.loses = (_, { messages }) => messages.some(({ type }) => type === "reapCheck");
  const scanned = countScanned();
  const random = seededRandom(7);
  for (let turn = 0; turn < 12; turn += 1) {
    const listed = await ended(cluster, store.list().toArray());
    expect(listed.map(({ key, value }) => [key, value])).toEqual([...model].sort(([a], [b]) => compareKeys(a, b)));
    scanned.records = 0;
    expect(await ended(cluster, store.list().toArray())).toHaveLength(model.size);
    // A page with an entry that expires is not cached.
    if (turn <= 10) expect(scanned.records, `turn ${turn}`).toBe(0);
    const written = new Set(
      Array.from({ length: 20 * turn + 20 }, () => `${keys[random.below(4000)]}${['"\\]😀', ""][random.below(2)]}`),
    );
    const write = (key: string): Promise<unknown> => {
      if (random.below(3) === 0) return store.delete(key).then(() => model.delete(key));
      model.set(key, turn === 9 ? "x".repeat(5000) : turn);
      return store.put(key, model.get(key), turn === 10 ? { ttlMs: 3_600_000 } : {});
    };
    await ended(cluster, Promise.all([...written].map(write)));
  }
});

it("a cached page does not show a write that no quorum has (S1)", async () => {
  const { cluster, store } = await filled();
  await ended(cluster, store.list().toArray());
  cluster.loses = (_, { messages }) => messages.some(({ type }) => type === "put");
  await ended(cluster, store.put("s/2500", 2, { timeoutMs: 50 }).catch(String));
  await expect(ended(cluster, store.list({}, { timeoutMs: 200 }).toArray())).rejects.toThrow(QuorateError);
});

it.each([
  ["writes old objects again before it lists them", false],
  ["lists old objects without a write, once a follower has copied it", true],
])("a new leader %s (R17)", async (_, isCopied) => {
  const { cluster, store } = await filled();
  await cluster.clock.advance(1000);
  cluster.loses = (__, { sender, messages }) =>
    !isCopied && cluster.states()[sender] !== "leading" && messages.some(({ type }) => type === "exchange");
  cluster.kill((await cluster.serving()).name);
  await cluster.serving();
  await cluster.clock.advance(500);
  const before = cluster.counts.get("put") ?? 0;
  expect(await ended(cluster, store.list({}, { limit: 1000 }).toArray())).toHaveLength(1000);
  const puts = (cluster.counts.get("put") ?? 0) - before;
  if (isCopied) expect(puts).toBe(0);
  else expect(puts).toBeGreaterThanOrEqual(1000);
});

it("a lost object is fetched for a list, and is an error if nobody has it (S4)", async () => {
  const { cluster, store } = await filled();
  await loseRecord(cluster, (await cluster.serving()).name, "demo", "s/1234");
  expect((await ended(cluster, store.list().toArray())).map(({ key }) => key)).toEqual(keys);
  for (const name of cluster.members.keys()) await loseRecord(cluster, name, "demo", "s/2345");
  await expect(ended(cluster, store.list({ prefix: "s/23" }).toArray())).rejects.toMatchObject({ code: "CORRUPT" });
  expect(await ended(cluster, store.list({ prefix: "s/24" }).toArray())).toHaveLength(100);
});

it("a watch finds differences by sums: a new leader reads and writes few other keys (W2)", async () => {
  const { cluster, store } = await filled();
  const mirror = await ended(cluster, clientOf(cluster, "b").store.mirror({ prefix: "s/" }));
  const changed: string[] = [];
  mirror.onChange((entry, key) => void changed.push(entry === undefined ? `-${key}` : key));
  cluster.loses = (_, { sender }) => sender === "b";
  cluster.kill((await cluster.serving()).name);
  const boundary = keys.findLast((key) => isBoundary(key)) ?? "";
  await ended(cluster, Promise.all([store.put("s/2000", 2), store.put("s/2000x", 2), store.delete(boundary)]));
  for (let n = 0; n < 50; n += 1) await ended(cluster, store.put("large", Buffer.alloc(100_000)));
  const [scanned, puts] = [countScanned(), cluster.counts.get("put") ?? 0];
  cluster.loses = () => false;
  await cluster.clock.advance(15_000);
  expect(changed).toEqual(["s/2000", "s/2000x", `-${boundary}`]);
  expect(scanned.records).toBeLessThan(2500);
  expect((cluster.counts.get("put") ?? 0) - puts).toBeLessThan(2000);
});

it("a leader compares no sums outside the prefix whose rights were checked, and none out of order", async () => {
  const { cluster, store } = await filled();
  await ended(cluster, store.clear({ prefix: "s/0" }));
  const [a, b] = ["s/0100", "s/0900"];
  const ask = (key: string, ...spans: unknown[]) =>
    cluster.request({ op: "list", key, value: toJsonBytes({ ...page, spans }) });
  const differing = async (key: string) => openPage((await ask(key, [a, b, 0, 0, 0])).value)?.count;
  expect([await differing("s/"), await differing("t/")]).toEqual([0, 1]);
  for (const bad of [null, [a, b], [a, "s/\ud800", 0, 0, 0], [b, a, 0, 0, 0], [a, b, "0", 0, 0]])
    expect((await ask("s/", bad)).code).toBe("INVALID_ARGUMENT");
});

it("no page ends with the key of a lock", async () => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  await ended(cluster, Promise.all(Array.from({ length: 1500 }, (_, n) => store.acquire(`secret${n}`))));
  await ended(cluster, Promise.all([store.put("k", 1), store.counter("c").add()]));
  for (const reverse of [false, true]) {
    const found: string[] = [];
    let after = "";
    do {
      const value = toJsonBytes({ ...page, start: "\0", after, reverse });
      const answer = decodePage(openPage((await cluster.request({ op: "list", key: "", value })).value) as PageReader);
      found.push(...answer.entries.map(({ key }) => key));
      after = answer.next;
      expect(after).not.toContain("secret");
    } while (after !== "");
    expect(found.toSorted()).toEqual([`${countersStart}c`, "k"]);
  }
});

it("a page of one entry settles many old tombstones at a time (S3)", async () => {
  const { cluster, store } = await filled();
  await ended(cluster, store.clear({ end: "s/1000" }));
  cluster.kill((await cluster.serving()).name);
  await ended(cluster, store.get("other"));
  const before = cluster.counts.get("response") ?? 0;
  expect(await ended(cluster, store.list({}, { limit: 1 }).toArray())).toMatchObject([{ key: "s/1000" }]);
  expect((cluster.counts.get("response") ?? 0) - before).toBeLessThan(20);
});

it("a lost object beside its selection costs a list nothing (S3)", async () => {
  const { cluster, store } = await filled();
  for (const name of cluster.members.keys()) await loseRecord(cluster, name, "demo", "s/1229");
  const scanned = countScanned();
  expect(await ended(cluster, store.list({ prefix: "s/123" }).toArray())).toHaveLength(10);
  expect(scanned.records).toBe(10);
});

it("a list continues at a cursor of 0.3.0, which may lie between two keys", async () => {
  const { cluster } = await filled();
  const firstAfter = async (after: string, reverse: boolean) => {
    const { value } = await cluster.request({ op: "list", key: "s/", value: toJsonBytes({ ...page, after, reverse }) });
    return decodePage(openPage(value) as PageReader).entries.map(({ key }) => key);
  };
  expect(await firstAfter("s/1000\0", true)).toEqual(["s/1000"]);
  expect(await firstAfter("s/1000", true)).toEqual(["s/0999"]);
  expect(await firstAfter("s/1000 gone", false)).toEqual(["s/1001"]);
});
