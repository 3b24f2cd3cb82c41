// @module-tag keyspace
// @module-tag slow
/** `keepAlive`: "Entries that expire" in docs/guides/LISTS.md. */
import { expect, it, vi } from "vitest";
import { codeOf, patience, storeOf, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("demo");

it("writes the entry again after its session was lost, and deletes it at the signal", async () => {
  const [client, reader] = [await cluster().connect(), await storeOf(cluster(), "demo")];
  const stop = new AbortController();
  const address = { port: 80 };
  const kept = client.ensemble("demo").keepAlive("a", address, { ttlMs: 3000, signal: stop.signal });
  address.port = 0;
  const until = (exists: boolean) =>
    vi.waitUntil(async () => ((await reader.get("a")) !== undefined) === exists, patience);
  await until(true);
  cluster().isolate(client);
  await until(false);
  cluster().heal();
  await until(true);
  expect((await reader.get("a"))?.value).toEqual({ port: 80 });
  stop.abort();
  await kept;
  expect(await reader.get("a")).toBeUndefined();
});

it("resolves when its client closes, and rejects what no further try can mend", async () => {
  const client = await cluster().connect();
  const store = client.ensemble("demo");
  const calls = [
    store.keepAlive("", 1),
    store.keepAlive("b", undefined),
    store.keepAlive("b", 1, { ttlMs: 5 }),
    store.keepAlive("b", 1, { timeoutMs: 5 } as never),
    client.ensemble("absent").keepAlive("b", 1),
  ];
  expect(await Promise.all(calls.map(codeOf))).toEqual([...Array(4).fill("INVALID_ARGUMENT"), "NO_SUCH_ENSEMBLE"]);
  const kept = store.keepAlive("b", 1);
  await vi.waitUntil(() => store.get("b"), patience);
  await client.close();
  expect([await codeOf(kept), await codeOf(store.keepAlive("b", 1))]).toEqual(["ok", "CLOSED"]);
  expect(await (await storeOf(cluster(), "demo")).get("b")).toBeUndefined();
});
