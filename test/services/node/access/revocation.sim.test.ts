/** What a user loses together with a right. Source: docs/operations/ACCESS.md, and rule L13 of docs/reference/GUARANTEES.md. */
import { expect, it } from "vitest";
import { fromJsonBytes, toJsonBytes } from "#protocol/operations/lock";
import { codeOf, watched } from "../../features/locks/clients.ts";
import { secured } from "./secured.ts";

const all = { dave: { write: ["demo/*"] } };
const revoked = { code: "LOCK_LOST", cause: { code: "FORBIDDEN" } };

it("a user without rights loses locks, terms, permits, places and entries, and hears of it first (L13)", async () => {
  const { cluster, end, clientOf, setAccess, store } = await secured(all);
  const dave = clientOf("dave").ensemble("demo");
  const session = await end(dave.session({ ttlMs: 3_600_000 }));
  await end(dave.put("address", 1, { session }));
  const held = await end(
    Promise.all([dave.acquire("job"), dave.election("boss").campaign({ session }), dave.semaphore("gpu", 1).acquire()]),
  );
  const inTheWay = await end(store.acquire("queue"));
  const waiting = watched(dave.acquire("queue"));
  const next = [store.acquire("job"), store.election("boss").campaign(), store.semaphore("gpu", 1).acquire()];
  const wereHeld = Promise.all(next.map((call, at) => call.then(() => held[at]?.isHeld)));
  await cluster.clock.advance(100);

  await setAccess("dave", null);
  await end(inTheWay.release());
  expect((await end(store.acquire("queue", { ifAvailable: true })))?.isHeld).toBe(true);
  expect(await codeOf(cluster, waiting.call, 1500)).toBe("FORBIDDEN");
  await cluster.until(() => session.signal.aborted, 1500);
  for (const { signal } of [...held, session] as { signal: AbortSignal }[])
    expect(signal.reason).toMatchObject(revoked);
  expect(await end(wereHeld, 11_000)).toEqual([false, false, false]);
  await cluster.clock.advance(300);
  expect(await end(store.get("address"))).toBeUndefined();
  for (const call of [() => dave.session(), () => dave.acquire("new"), () => dave.acquire("new", { session })])
    expect(await codeOf(cluster, call())).toBe("FORBIDDEN");
});

it.each([false, true])("a user keeps the locks that it still has the right to; new leader: %s", async (isNew) => {
  const { cluster, end, clientOf, setAccess, store } = await secured(all);
  const dave = clientOf("dave").ensemble("demo");
  const [kept, lost] = await end(Promise.all([dave.acquire("a/job"), dave.acquire("b/job")]));
  if (isNew) {
    cluster.kill((await cluster.serving()).name);
    await cluster.clock.advance(3000);
  }
  await setAccess("dave", { write: ["demo/a/"] });
  await cluster.until(() => lost.signal.aborted, 1500);
  expect([lost.isHeld, lost.signal.reason]).toMatchObject([false, revoked]);
  // The holder has time to end its work, and its release frees the lock at once.
  const next = watched(store.acquire("b/job"));
  await cluster.clock.advance(2000);
  expect(next.isOver()).toBe(false);
  await end(lost.release());
  await end(next.call, 100);
  await cluster.clock.advance(35_000);
  expect(kept.isHeld).toBe(true);
});

it("work under a lock ends with LOCK_LOST, and a candidate with FORBIDDEN", async () => {
  const { cluster, clientOf, setAccess } = await secured(all);
  const dave = clientOf("dave").ensemble("demo");
  const work = ({ signal }: { signal: AbortSignal }) =>
    new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve()));
  const [locked, running] = [watched(dave.lock("job", work)), watched(dave.election("boss").run(work))];
  await cluster.clock.advance(200);
  await setAccess("dave", { read: ["demo/*"], write: ["demo/other/"] });
  await expect(cluster.result(locked.call)).rejects.toMatchObject(revoked);
  expect(await codeOf(cluster, running.call)).toBe("FORBIDDEN");
});

it("a session ends if one of its entries loses its right", async () => {
  const { cluster, end, clientOf, setAccess, store } = await secured(all);
  const dave = clientOf("dave").ensemble("demo");
  const [kept, lost] = await end(Promise.all([dave.session({ ttlMs: 3000 }), dave.session({ ttlMs: 3000 })]));
  await end(Promise.all([dave.put("a/1", 1, { session: kept }), dave.put("b/1", 1, { session: lost })]));
  await setAccess("dave", { write: ["demo/a/"] });
  await cluster.clock.advance(5000);
  expect([kept.signal.aborted, lost.signal.aborted]).toEqual([false, true]);
  expect((await end(store.list().toArray())).map(({ key }) => key)).toEqual(["a/1"]);
});

it("a client that does not release its lock loses its session, on its own side first", async () => {
  const { cluster, end, setAccess, store } = await secured(all);
  const bus = cluster.network.bus("dave", "1", "dave");
  const subscribe = bus.subscribe.bind(bus);
  const without = (value: Uint8Array | null, field: string) =>
    toJsonBytes({ ...(fromJsonBytes(value) as object), [field]: undefined });
  // The client learns nothing from the answers to its renewals.
  bus.subscribe = (channel, receive) =>
    subscribe(channel, (batch) => {
      const heard = batch.messages.filter((one) => one.type !== "response" || one.code !== "FORBIDDEN");
      const messages = heard.map((one) =>
        one.type === "response" ? { ...one, value: without(one.value, "writable") } : one,
      );
      receive({ ...batch, messages });
    });
  const lock = await end(cluster.client("dave", { bus }).ensemble("demo").acquire("b/job"));
  await setAccess("dave", { write: ["demo/a/"] });
  expect(
    await end(
      store.acquire("b/job").then(() => lock.isHeld),
      32_000,
    ),
  ).toBe(false);
});

it("watches, mirrors and lists get nothing more, and end with FORBIDDEN", async () => {
  const { cluster, end, clientOf, setAccess, store } = await secured(all);
  const dave = clientOf("dave").ensemble("demo");
  await end(Promise.all(Array.from({ length: 1001 }, (_, n) => store.put(`many/${n}`, n))));
  const pages = dave.list({ prefix: "many/" })[Symbol.asyncIterator]();
  await end(pages.next());
  const mirror = await end(dave.mirror({ prefix: "w/" }));
  const mirrored: string[] = [];
  mirror.onChange((_, key) => mirrored.push(key));
  const events = dave.watch({ key: "w/secret" })[Symbol.asyncIterator]();
  await end(events.next());
  await setAccess("dave", null);
  await end(store.put("w/secret", 1));
  expect(await codeOf(cluster, events.next())).toBe("FORBIDDEN");
  await cluster.until(() => mirror.signal.aborted, 1500);
  expect(() => mirror.size).toThrow(expect.objectContaining({ code: "FORBIDDEN" }));
  expect(mirrored).toEqual([]);
  const rest = async () => {
    while ((await pages.next()).done !== true);
  };
  expect(await codeOf(cluster, rest())).toBe("FORBIDDEN");
});
