/** The rules of docs/reference/GUARANTEES.md at their edges, over whole nodes in virtual time. */
import { once } from "node:events";
import { expect, it } from "vitest";
import { runCoordinator } from "#api/node-cron";
import type { Message } from "#protocol/messages";
import type { Lock } from "#services/types/public-types";
import { TestCluster } from "../../node/cluster.ts";
import { clientOf, codeOf, ended, serving, watched } from "./clients.ts";

async function begin() {
  const cluster = await serving();
  const [a, b] = [clientOf(cluster, "a"), clientOf(cluster, "b")];
  return { cluster, a: a.store, b: b.store, busOfA: a.bus, end: <T>(call: Promise<T>) => ended(cluster, call) };
}

const says = (message: Message, text: string): boolean =>
  message.type === "response" && Buffer.from(message.value ?? []).includes(text);

it("a waiter whose session has ended is told at once, and gets no lock (L1, L2)", async () => {
  const { cluster, a, b, busOfA, end } = await begin();
  const held = await end(b.acquire("job"));
  const session = await end(a.session({ ttlMs: 3000 }));
  const waiting = watched(a.acquire("job", { session }));
  await cluster.clock.advance(100);
  cluster.loses = (_, { replyTo }) => replyTo === busOfA.address;
  await cluster.until(() => session.signal.aborted);
  expect(await codeOf(cluster, waiting.call, 10)).toBe("LOCK_LOST");
  await cluster.clock.advance(300);
  await end(held.release());
  expect(cluster.counts.get("lockGranted")).toBeUndefined();
  expect((await end(b.acquire("job", { ifAvailable: true })))?.isHeld).toBe(true);
});

it("each lock has its own signal, which also aborts at its release (L3)", async () => {
  const { a, end } = await begin();
  const [one, two] = [await end(a.acquire("one")), await end(a.acquire("two"))];
  void one.release();
  expect([one.signal.aborted, two.signal.aborted]).toEqual([true, false]);
});

it("a leader waits longer for a session where clocks may drift more (L3)", async () => {
  const cluster = new TestCluster(["n1"], { settings: { clockDrift: 0.1 } });
  cluster.start();
  await cluster.serving();
  const [a, b] = [clientOf(cluster, "a"), clientOf(cluster, "b")];
  await ended(cluster, a.store.acquire("job"));
  cluster.loses = (_, { sender }) => sender === "a";
  const sinceMs = cluster.clock.now();
  await ended(cluster, b.store.acquire("job"));
  // The client counts 9,800 ms, and its clock may be as slow as the leader's is fast.
  expect(cluster.clock.now() - sinceMs).toBeGreaterThan((9750 * 1.1) / 0.9);
});

it("a reader of an entry does not learn the name of its session, with which it could end it (L3)", async () => {
  const { cluster, a, end } = await begin();
  const session = await end(a.session());
  await end(a.put("k", "here", { session }));
  const read = await cluster.request({ key: "k" });
  expect([says(read, "here"), says(read, session.id)]).toEqual([true, false]);
});

it("tokens grow after the record was removed and all nodes were restarted (L5)", async () => {
  const { cluster, a, end } = await begin();
  const token = (): Promise<bigint> => end(a.lock("job", async ({ fencingToken }) => fencingToken));
  const first = await token();
  await cluster.clock.advance(1000);
  const second = await token();
  for (const name of ["n1", "n2", "n3"]) cluster.kill(name);
  cluster.start();
  expect([first < second, second < (await token())]).toEqual([true, true]);
});

it("a leader that is cut off ends no session (L7)", async () => {
  const { cluster, a, b, end } = await begin();
  const held = await end(a.acquire("job", { session: await end(a.session({ ttlMs: 3000 })) }));
  const next = watched(b.acquire("job"));
  await cluster.clock.advance(100);
  const { name } = await cluster.serving();
  cluster.loses = (channel, { sender }) => sender === name || ("node" in channel && channel.node === name);
  await cluster.clock.advance(4000);
  cluster.loses = () => false;
  await cluster.clock.advance(1000);
  expect([await codeOf(cluster, a.put("k", 1, { guard: held })), next.isOver()]).toEqual(["ok", false]);
});

it.each([
  ["ends one TTL after a change of leader, though nobody asks for locks", 0, 4500],
  ["stays ended after a change of leader, though nobody has waited for its lock", 3500, 0],
])("the session of a holder that is gone %s (L8)", async (_, beforeMs, afterMs) => {
  const { cluster, a, b, end } = await begin();
  await end(a.acquire("job", { session: await end(a.session({ ttlMs: 3000 })) }));
  cluster.loses = (__, { sender }) => sender === "a";
  await cluster.clock.advance(beforeMs);
  cluster.kill((await cluster.serving()).name);
  await cluster.clock.advance(afterMs);
  expect((await end(b.acquire("job", { ifAvailable: true })))?.isHeld).toBe(true);
});

it("a claim whose grant got no answer does not wait for itself (L9)", async () => {
  const { cluster, a, end } = await begin();
  let grants = 0;
  cluster.loses = (_, { messages }) => messages.some((one) => says(one, '"state":"granted"')) && (grants += 1) === 1;
  expect([(await end(a.acquire("job"))).isHeld, grants]).toEqual([true, 2]);
});

it("a release wakes one of 1,000 waiters, with as many messages as for one of 2 (L10)", async () => {
  const cost = async (count: number): Promise<unknown> => {
    const { cluster, a, b, end } = await begin();
    const held = await end(a.acquire("job"));
    const waiters = Array.from({ length: count }, () => watched(b.acquire("job")));
    await cluster.clock.advance(200);
    cluster.counts.clear();
    await end(held.release());
    await cluster.clock.advance(200);
    expect(waiters.flatMap(({ isOver }, n) => (isOver() ? [n] : []))).toEqual([0]);
    return ["lockGranted", "response", "put"].map((type) => cluster.counts.get(type));
  };
  expect(await cost(1000)).toEqual(await cost(2));
});

it("all shared waiters get the lock when its exclusive holder has gone", async () => {
  const { cluster, a, b, end } = await begin();
  const held = await end(a.acquire("file"));
  const readers = Array.from({ length: 8 }, () => b.acquire("file", { mode: "shared" }));
  await cluster.clock.advance(100);
  await end(held.release());
  expect((await ended<Lock[]>(cluster, Promise.all(readers), 100)).every(({ isHeld }) => isHeld)).toBe(true);
});

it("a waiter asks again if its place is from a leader that its session knows as replaced", async () => {
  const { cluster, a, b, end } = await begin();
  await end(a.acquire("job"));
  const { bus } = await cluster.serving();
  let places = 0;
  const publish = bus.publish.bind(bus);
  const late = (one: Message): Message =>
    one.type === "response" && says(one, '"waiting"') && (places += 1) === 1 ? { ...one, epoch: one.epoch - 1 } : one;
  bus.publish = (channel, messages) => publish(channel, messages.map(late));
  watched(b.acquire("job"));
  await cluster.clock.advance(200);
  expect(places).toBe(2);
});

it("an observer sees terms that are shorter than its pauses, whatever their values are (L12)", async () => {
  const { cluster, a, b, end } = await begin();
  const seen: unknown[] = [];
  watched(
    (async () => {
      for await (const leader of b.election("main").observe()) seen.push(leader?.value);
    })(),
  );
  await cluster.until(() => seen.length === 1);
  await end((await end(a.election("main").campaign({ value: "short" }))).release());
  const term = await end(a.election("main").campaign({ value: 1n }));
  await cluster.clock.advance(600);
  await end(term.announce(2n));
  await cluster.clock.advance(300);
  expect(seen).toEqual([undefined, "short", undefined, 1n, 2n]);
});

it("a term that was seen as ended does not come back with the next leader (L12)", async () => {
  const { cluster, a, b, end } = await begin();
  const session = await end(a.session());
  await end(a.election("main").campaign({ session }));
  await end(session.end());
  expect(await end(b.election("main").leader())).toBeUndefined();
  cluster.kill((await cluster.serving()).name);
  expect(await end(b.election("main").leader())).toBeUndefined();
});

it("the signal of run stops the work, which keeps its term until it has ended", async () => {
  const { cluster, a, end } = await begin();
  const stop = new AbortController();
  const work = async (term: Lock): Promise<void> => {
    await once(term.signal, "abort");
    await a.put("last", "words", { guard: term });
  };
  const running = a.election("main").run(work, { signal: stop.signal });
  await cluster.clock.advance(200);
  stop.abort();
  await ended(cluster, running, 1000);
  expect([(await end(a.get("last")))?.value, await end(a.election("main").leader())]).toEqual(["words", undefined]);
});

it("run ends with the error of its work, and gives the term back", async () => {
  const { a, end } = await begin();
  await expect(end(a.election("main").run(() => Promise.reject(new Error("broken"))))).rejects.toThrow("broken");
  expect(await end(a.election("main").leader())).toBeUndefined();
});

it("node-cron: a tick runs once though the claims of all instances were lost", async () => {
  const { cluster, a, b, end } = await begin();
  let claims = 0;
  cluster.loses = (_, { messages }) =>
    messages.some((one) => one.type === "request" && one.op === "create") && (claims += 1) <= 2;
  const runs = await end(Promise.all([a, b].map((store) => runCoordinator(store).shouldRun("tick", 1000))));
  expect(runs.filter(Boolean)).toHaveLength(1);
});
