/** What a watch costs its client and its leader, in virtual time. */
import { expect, it, vi } from "vitest";
import { internalsOf } from "#services/cluster/client-internals";
import { clientOf, ended, serving } from "../../locks/clients.ts";

async function watching() {
  const cluster = await serving();
  const { client, store } = clientOf(cluster, "reader");
  const watch = store.watch({ prefix: "s/" });
  const iterator = watch[Symbol.asyncIterator]();
  const next = async () => (await ended(cluster, iterator.next())).value.type;
  return { cluster, clock: internalsOf(client).ports.clock, watch, next };
}

it("close clears the timer of the next renewal", async () => {
  const { cluster, clock, watch, next } = await watching();
  const [set, clear] = [vi.spyOn(clock, "setTimer"), vi.spyOn(clock, "clearTimer")];
  await next();
  await cluster.clock.advance(500);
  const pause = set.mock.results[set.mock.calls.findLastIndex(([, ms]) => ms === 1000)]!.value;
  expect(clear).not.toHaveBeenCalledWith(pause);
  await ended(cluster, watch.close());
  expect(clear).toHaveBeenCalledWith(pause);
});

it("close waits only a moment for a leader that does not answer", async () => {
  const { cluster, clock, watch, next } = await watching();
  await next();
  cluster.loses = (_, { messages }) => messages.some(({ type }) => type === "request");
  const sinceMs = clock.now();
  await ended(cluster, watch.close());
  expect(clock.now() - sinceMs).toBeLessThan(2000);
});

it("takes a change that was pushed during its listing without a replay of the history", async () => {
  const { cluster, next } = await watching();
  const writer = clientOf(cluster, "writer").store;
  let [writing, isWritten, replays] = [undefined as Promise<unknown> | undefined, false, 0];
  // The listing gets no answer until the write is done.
  cluster.loses = (_, { messages }) =>
    messages.some((one) => {
      if (one.type !== "request") return false;
      if (one.op === "watch" && Buffer.from(one.value ?? []).includes("since")) replays += 1;
      if (one.op === "list") writing ??= writer.put("s/a", 1).then(() => (isWritten = true));
      return one.op === "list" && !isWritten;
    });
  expect([await next(), await next(), replays]).toEqual(["put", "synced", 0]);
});

it("catches up at the next renewal after a gap, which does not postpone it, and is then live again", async () => {
  const { cluster, next } = await watching();
  const writer = clientOf(cluster, "writer").store;
  await next();
  const sinceMs = cluster.clock.now();
  await cluster.clock.advance(600);
  cluster.loses = (_, { messages }) => messages.some(({ type }) => type === "change");
  await ended(cluster, writer.put("s/a", 1));
  let replays = 0;
  cluster.loses = (_, { messages }) => {
    for (const one of messages)
      if (one.type === "request" && one.op === "watch" && Buffer.from(one.value ?? []).includes("since")) replays += 1;
    return false;
  };
  await ended(cluster, writer.put("s/b", 1));
  expect([await next(), await next()]).toEqual(["put", "put"]);
  expect(cluster.clock.now() - sinceMs).toBeLessThan(1100);
  await cluster.clock.advance(3000);
  expect(replays).toBe(1);
});

it("does not register if it is closed before its chart has started", async () => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "reader");
  await ended(cluster, store.watch({ prefix: "s/" }).close());
  await cluster.clock.advance(2000);
  await ended(cluster, store.put("s/a", 1));
  await cluster.clock.advance(100);
  expect(cluster.counts.get("change")).toBeUndefined();
});
