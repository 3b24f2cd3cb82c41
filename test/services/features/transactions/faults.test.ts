/** A commit stays whole when messages are lost and leaders fail. The steps are those of decision 0028. */
import { expect, it } from "vitest";
import { commitRecordKey } from "#protocol/operations/commit";
import { bank, puts, transfer } from "./bank.ts";

it("the next leader completes a commit whose keys have reached nobody (X1)", async () => {
  const { cluster, end, store, balances } = await bank();
  const mirror = await end(store.mirror());
  cluster.loses = (_, batch) => puts(batch, "a");
  await end(store.atomic().put("a", 70).delete("b").put("c", 130).commit());
  cluster.kill((await cluster.serving()).name);
  cluster.loses = () => false;
  expect([await balances(), (await end(store.get("c")))?.value]).toEqual([[70, undefined], 130]);
  await cluster.clock.advance(3000);
  expect([...mirror.entries()].map(({ key, value }) => [key, value])).toEqual([
    ["a", 70],
    ["c", 130],
  ]);
});

it("the next leader does not apply a recorded write over a later one", async () => {
  const { cluster, end, store, balances } = await bank();
  await end(store.delete("a"));
  await end(store.put("b", 1));
  for (let round = 0; round < 2; round += 1) {
    const { name } = await cluster.serving();
    cluster.kill(name);
    await cluster.serving();
    cluster.start([name]);
    await cluster.clock.advance(3000);
    expect(await balances()).toEqual([undefined, 1]);
  }
});

it("an entry that expires does not outrank the commit that overwrites it", async () => {
  const { cluster, end, store, balances } = await bank();
  const session = await end(store.session({ ttlMs: 3000 }));
  await end(store.put("a", 100, { session }));
  cluster.loses = (_, batch) => puts(batch, "a");
  await end(store.atomic().put("a", 70).put("b", 130).commit());
  cluster.kill((await cluster.serving()).name);
  // The record cannot be settled until the session has expired under the next leader.
  cluster.loses = (channel, batch) => channel.kind === "client" || puts(batch, commitRecordKey);
  await cluster.clock.advance(6000);
  cluster.loses = () => false;
  expect(await balances()).toEqual([70, 130]);
});

it("a record that only the old leader has never appears after a settle (X4)", async () => {
  const { cluster, end, store, codeOf, balances } = await bank();
  const old = (await cluster.serving()).name;
  cluster.loses = (_, batch) => puts(batch, commitRecordKey);
  expect(await codeOf(transfer(store, 30, { timeoutMs: 100 }))).toBe("UNKNOWN_OUTCOME");
  cluster.kill(old);
  cluster.loses = () => false;
  const next = (await cluster.serving()).name;
  expect((await end(store.settle("b")))?.value).toBe(100);
  cluster.kill(next);
  cluster.start([old]);
  expect(await balances()).toEqual([100, 100]);
});

it("a settle waits for a commit in doubt, and blocks one that is still on its way (X4)", async () => {
  const { cluster, end, store, codeOf, balances } = await bank();
  cluster.loses = (_, batch) => puts(batch, commitRecordKey);
  expect(await codeOf(transfer(store, 30, { timeoutMs: 50 }))).toBe("UNKNOWN_OUTCOME");
  cluster.clock.setTimer(() => (cluster.loses = () => false), 50);
  expect((await end(store.settle("b")))?.value).toBe(130);
  // An open call keeps the client's floor below the delayed request.
  void store.get("other").catch(() => undefined);
  cluster.meddle = (_, __, { messages }) => [messages.some((one) => "op" in one && one.op !== "settle") ? 150 : 0];
  const stop = new AbortController();
  cluster.clock.setTimer(() => stop.abort(), 10);
  expect(await codeOf(store.atomic().put("a", 0).put("b", 200).commit({ signal: stop.signal }))).toBe("CANCELLED");
  expect((await end(store.settle("b")))?.value).toBe(130);
  cluster.meddle = () => [0];
  await cluster.clock.advance(500);
  expect(await balances()).toEqual([70, 130]);
});

it("a mirror never shows half a commit, although a part of its changes is lost (X5)", async () => {
  const { cluster, end, store, storeOf } = await bank();
  const bus = cluster.network.bus("reader", "1");
  const subscribe = bus.subscribe.bind(bus);
  let changes = 0;
  // Each change arrives in a turn of its own, and every fifth one is lost.
  bus.subscribe = (channel, onBatch) =>
    subscribe(channel, (batch) => {
      for (const [at, message] of batch.messages.entries())
        if (message.type !== "change" || (changes += 1) % 5 !== 0)
          cluster.clock.setTimer(() => onBatch({ ...batch, messages: [message] }), at / 10);
    });
  const mirror = await end(cluster.client("reader", { bus }).ensemble<number>("demo").mirror());
  const sums = new Set<number>();
  mirror.onChange(() => sums.add(mirror.get("a")!.value + mirror.get("b")!.value));
  for (let n = 0; n < 8; n += 1) {
    await end(transfer(n % 2 === 0 ? store : storeOf(`other${n}`), 1));
    await cluster.clock.advance(700);
  }
  await cluster.clock.advance(3000);
  expect([[...sums], mirror.get("a")?.value]).toEqual([[200], 92]);
});

it("pages and snapshots show whole commits while keys are slow to reach their quorum (X5)", async () => {
  const { cluster, end, store, storeOf } = await bank();
  const reader = storeOf("reader");
  cluster.meddle = (_, __, batch) => [puts(batch, commitRecordKey) ? 3 : puts(batch, "c") ? 20 : 0];
  const sumOf = (entries: readonly { value: number }[]) => entries.reduce((sum, { value }) => sum + value, 0);
  let isOver = false;
  const writing = (async () => {
    for (; !isOver;) {
      await store.atomic().delete("b").put("c", 100).commit();
      await store.atomic().put("b", 100).delete("c").commit();
    }
  })();
  for (let n = 0; n < 10; n += 1) {
    expect(sumOf(await end(reader.list().toArray()))).toBe(200);
    expect(sumOf((await end(reader.snapshot())).entries)).toBe(200);
  }
  isOver = true;
  await end(writing);
});

it("a page shows both new keys of a commit, although only one of them has its quorum (X5)", async () => {
  const { cluster, end, store } = await bank();
  await end(store.list().toArray());
  const leader = await cluster.serving();
  const publish = leader.bus.publish.bind(leader.bus);
  let isLosing = true;
  leader.bus.publish = (channel, messages) =>
    publish(
      channel,
      messages.filter((message) => !(isLosing && message.type === "put" && message.object.key === "y")),
    );
  await end(store.atomic().put("x", 1).put("y", -1).commit());
  cluster.clock.setTimer(() => (isLosing = false), 50);
  expect((await end(store.list({ start: "x" }).toArray())).map(({ key }) => key)).toEqual(["x", "y"]);
});
