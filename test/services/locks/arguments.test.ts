/** No call drops an argument without a word. Source: docs/API.md. */
import { expect, it } from "vitest";
import { codeOf, ended, serving } from "./clients.ts";

async function begin() {
  const cluster = await serving();
  const warnings: string[] = [];
  const client = cluster.client("app", { log: { write: (_, message) => void warnings.push(message) } });
  return { cluster, client, store: client.ensemble("demo"), warnings };
}

it("options count before and after a function", async () => {
  const { cluster, store } = await begin();
  await ended(cluster, Promise.all([store.acquire("job"), store.election("boss").campaign()]));
  const work = async () => undefined;
  const brief = { timeoutMs: 200 };
  expect(await codeOf(cluster, store.lock("job", work, brief))).toBe("TIMEOUT");
  expect(await codeOf(cluster, store.lock("job", brief, work))).toBe("TIMEOUT");
  expect(await codeOf(cluster, store.election("boss").run(work, brief))).toBe("TIMEOUT");
  expect(await codeOf(cluster, store.election("boss").run(brief, work))).toBe("TIMEOUT");
  expect(
    await ended(
      cluster,
      store.lock("job", async (lock) => lock, { ifAvailable: true }),
    ),
  ).toBeUndefined();
  expect(await ended(cluster, store.election("boss").campaign({ ifAvailable: true }))).toBeUndefined();
  expect(
    await ended(
      cluster,
      store.modify("k", { ttlMs: 5000 }, () => 1),
    ),
  ).toMatchObject({ expiresInMs: 5000 });
});

it("a function that would never run is refused, and `release` works as a callback", async () => {
  const { cluster, store } = await begin();
  const acquirers = [
    (...rest: []) => store.acquire("job", ...rest),
    store.semaphore("gpu", 1).acquire,
    store.election("boss").campaign,
  ];
  for (const acquire of acquirers)
    expect(await codeOf(cluster, Reflect.apply(acquire, null, [{}, () => 1]) as Promise<unknown>)).toBe(
      "INVALID_ARGUMENT",
    );
  const lock = await ended(cluster, store.acquire("job"));
  await ended(cluster, store.put("k", 1).then(lock.release as () => Promise<void>));
  expect(lock.isHeld).toBe(false);
});

it("a write with `guard: undefined` is applied, and warns once", async () => {
  const { cluster, store, warnings } = await begin();
  await ended(cluster, store.put("k", 0, { timeoutMs: 1000 }));
  expect(warnings).toEqual([]);
  const unguarded = { guard: undefined as never };
  await ended(cluster, store.delete("k", unguarded));
  await ended(cluster, store.put("k", 1, unguarded));
  expect((await ended(cluster, store.get("k")))?.value).toBe(1);
  expect(warnings).toEqual([expect.stringContaining("not guarded")]);
});

it("options in a place that takes none give a warning, and the arguments of `map` give none", async () => {
  const { cluster, client, store, warnings } = await begin();
  ["a", "b"].map(store.counter);
  expect(warnings).toEqual([]);
  const options = { timeoutMs: 100 };
  const calls: [(...rest: never[]) => unknown, ...unknown[]][] = [
    [client.ensemble, "demo"],
    [store.election, "boss"],
    [store.semaphore, "gpu", 2],
    [store.counter, "visits"],
    [store.put, "k", 1, {}],
    [store.list().toArray],
  ];
  for (const [call, ...given] of calls)
    await ended(cluster, Promise.resolve(Reflect.apply(call, null, [...given, options])));
  expect(warnings).toEqual(calls.map(() => expect.stringContaining("ignores further arguments")));
});
