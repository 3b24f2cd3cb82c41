/** A client repeats a ring write whose timestamp was too old. The error of the last attempt must account for the earlier ones. */
import { expect, it } from "vitest";
import type { BusEvents } from "#protocol/ports";
import type { RingResponse } from "#protocol/ring/ring-messages";
import { startRing } from "./ring-cluster.ts";

it("a write that one vnode has stored ends with an unknown outcome, although its next attempt is refused", async () => {
  const cluster = await startRing(["n1", "n2", "n3"]);
  const bus = cluster.network.bus("writer", "1");
  const subscribe = bus.subscribe.bind(bus);
  const stale = { kind: "error", reason: "stale", stamp: null } as const;
  let attempts = 0;
  const spoil = (response: RingResponse): RingResponse => {
    if ((attempts += 1) > 1) return { ...response, end: "UNAVAILABLE", replies: [], missing: [] };
    const replies = response.replies.map((reply, at) => (at === 0 ? reply : { ...reply, body: stale }));
    return { ...response, end: "outOfReach", replies };
  };
  bus.subscribe = (channel, onBatch) =>
    subscribe(channel, (batch) =>
      onBatch({ ...batch, messages: batch.messages.map((one) => (one.type === "ringResponse" ? spoil(one) : one)) }),
    );
  const put = cluster.client("writer", { bus }).ring("bucket").put("k", 1, { w: 3 });
  await expect(cluster.result(put)).rejects.toMatchObject({ code: "UNKNOWN_OUTCOME" });
});

it("a request in several parts that nobody receives is sent again once", async () => {
  const cluster = await startRing(["n1", "n2", "n3"]);
  const bus = cluster.network.bus("writer", "1");
  const publish = bus.publish.bind(bus);
  const listen = bus.listen.bind(bus);
  const listeners: Partial<BusEvents>[] = [];
  let sent = 0;
  bus.listen = (events) => (listeners.push(events), listen(events));
  bus.publish = (channel, messages) => {
    const isFirst = sent === 0;
    sent += messages.filter(({ type }) => type === "ringRequest").length;
    if (!isFirst || sent === 0) return publish(channel, messages);
    void Promise.resolve().then(() => {
      for (const frame of [1000, 1001, 1002]) for (const one of listeners) one.undelivered?.(channel, frame);
    });
    return { frame: 1000, frames: 3 };
  };
  await cluster.result(cluster.client("writer", { bus }).ring("bucket").put("k", 1));
  expect(sent).toBe(2);
});
