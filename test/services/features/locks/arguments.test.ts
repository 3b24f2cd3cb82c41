// @module-tag keyspace
/** No call drops an argument without a word. Source: docs/reference/API.md. */
import { expect, it } from "vitest";
import { codeOf, storeOf, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("demo", "held");

const begin = (ensemble = "demo") => storeOf(cluster(), ensemble);

it("options count before and after a function", async () => {
  const store = await begin("held");
  await Promise.all([store.acquire("job"), store.election("boss").campaign()]);
  const work = async () => undefined;
  const brief = { timeoutMs: 200 };
  expect(await codeOf(store.lock("job", work, brief))).toBe("TIMEOUT");
  expect(await codeOf(store.lock("job", brief, work))).toBe("TIMEOUT");
  expect(await codeOf(store.election("boss").run(work, brief))).toBe("TIMEOUT");
  expect(await codeOf(store.election("boss").run(brief, work))).toBe("TIMEOUT");
  expect(await store.lock("job", async (lock) => lock, { ifAvailable: true })).toBeUndefined();
  expect(await store.election("boss").campaign({ ifAvailable: true })).toBeUndefined();
  expect(await store.modify("k", { ttlMs: 5000 }, () => 1)).toMatchObject({ expiresInMs: expect.any(Number) });
});

it("a function that would never run is refused, and `release` works as a callback", async () => {
  const store = await begin();
  const acquirers = [
    (...rest: []) => store.acquire("job", ...rest),
    store.semaphore("gpu", 1).acquire,
    store.election("boss").campaign,
  ];
  for (const acquire of acquirers)
    expect(await codeOf(Reflect.apply(acquire, null, [{}, () => 1]) as Promise<unknown>)).toBe("INVALID_ARGUMENT");
  const lock = await store.acquire("job");
  await store.put("k", 1).then(lock.release as () => Promise<void>);
  expect(lock.isHeld).toBe(false);
});
