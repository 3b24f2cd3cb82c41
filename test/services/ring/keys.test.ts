// @module-tag slow
/** RING.md, "List keys". */
import { expect, it, onTestFinished, vi } from "vitest";
import { atom, type RingTerm } from "#protocol/ring/ring-key";
import { RingBackupCalls } from "#services/ring/client/ring-backup";
import { bucketText } from "#services/ring/key-hash";
import { collect } from "../transfer/sources.ts";
import { startNodes, startRing } from "./ring-cluster.ts";
import { three } from "./simulated-ring.ts";

const sorted = (keys: readonly RingTerm[]): string[] => keys.map((key) => JSON.stringify(key)).toSorted();

async function filled(count: number, names = three) {
  const cluster = await startRing(names, { settings: { ringPartitions: 8, ringSyncMs: 600_000 } });
  const client = cluster.client();
  const run = <T>(call: Promise<T>): Promise<T> => cluster.result(call, 60_000);
  const keys = [atom("k0"), "é\n😀", ...Array.from({ length: count }, (_, n) => `k${n}`)];
  await run(
    Promise.all(
      keys.flatMap((key, n) => [
        client.ring("b").put(key, n),
        client.ring(["a", "c", atom("b")][n % 3]!).put(`other${n}`, n),
      ]),
    ),
  );
  const ring = client.ring("b");
  return { cluster, client, ring, keys, run, list: async () => sorted(await run(collect(ring.keys()))) };
}

function spyOnScans() {
  const { scanKeys } = RingBackupCalls.prototype;
  const spy = vi.spyOn(RingBackupCalls.prototype, "scanKeys");
  onTestFinished(() => spy.mockRestore());
  return { scanKeys, spy };
}

it.each([1, 5])(
  "lists each key once on %i nodes, whose pages have no value and no other bucket's key",
  async (size) => {
    const { client, keys, list, run } = await filled(1200, [...three, "n4", "n5"].slice(0, size));
    const { spy } = spyOnScans();
    expect(await list()).toEqual(sorted(keys));
    for (const { value: page } of spy.mock.settledResults)
      for (const { key, value } of [page.keys.upTo, ...page.entries])
        expect((key === "" || key.startsWith(bucketText("b"))) && !value?.length).toBe(true);
    expect(await run(collect(client.ring("empty").keys()))).toEqual([]);
  },
);

it("goes by the newest write if a node has missed some, and another is silent", async () => {
  const { cluster, ring, keys, list, run } = await filled(5);
  cluster.loses = (channel) => "node" in channel && channel.node === "n1";
  await run(Promise.all([ring.delete("k1"), ring.put("new", 1)]));
  expect(cluster.member("n1").node.status().ring?.tombstones).toBe(0);
  cluster.loses = (_, { sender }) => sender === "n2";
  expect(await list()).toEqual(sorted([...keys.filter((key) => key !== "k1"), "new"]));
});

it("goes on while the nodes restart in turn, and fails with two down", async () => {
  const { cluster, ring, keys, list, run } = await filled(600);
  const iterator = ring.keys()[Symbol.asyncIterator]();
  const listed: RingTerm[] = [];
  const take = async (count: number): Promise<void> => {
    for (let n = 0; n < count; n += 1) listed.push((await iterator.next()).value);
  };
  await run(cluster.member("n1").node.stop());
  await run(take(200));
  await startNodes(cluster, "n1");
  await run(cluster.member("n2").node.stop());
  await run(take(keys.length - 200));
  expect(sorted(listed)).toEqual(sorted(keys));
  await run(cluster.member("n3").node.stop());
  await expect(list()).rejects.toMatchObject({
    code: "UNAVAILABLE",
    message: expect.stringContaining("n2 does not answer; n3"),
  });
});

it("reads a page again if a node has handed off entries meanwhile", async () => {
  const { cluster, keys, list } = await filled(5);
  await cluster.clock.advance(100);
  const { scanKeys, spy } = spyOnScans();
  for (let node = 0; node < 3; node += 1)
    spy.mockImplementationOnce(async function (this: RingBackupCalls, ...args) {
      const page = (await scanKeys.apply(this, args))!;
      return { ...page, entries: [], keys: { ...page.keys!, releasedMsAgo: 0 } };
    });
  expect(await list()).toEqual(sorted(keys));
});

it.each(["CANCELLED", "CLOSED"])("a list that waits ends with %s", async (code) => {
  const { cluster, client, ring, run } = await filled(1);
  await expect(collect(ring.keys({ limit: 1 } as never))).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  cluster.loses = (_, { messages }) => messages.some(({ type }) => type === "ringPage");
  const controller = new AbortController();
  const ended = collect(ring.keys({ signal: controller.signal })).catch((error: unknown) => error);
  await cluster.clock.advance(300);
  if (code === "CLOSED") await run(client.close());
  else controller.abort();
  expect(await ended).toMatchObject({ code });
});
