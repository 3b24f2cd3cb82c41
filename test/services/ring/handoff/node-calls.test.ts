/** The calls between nodes, their timers and their throttle. */
import { describe, expect, it } from "vitest";
import type { RingQuestion } from "#protocol/ring/ring-transfer";
import { OneNode, progress } from "./one-node.ts";

const offer = (): RingQuestion => ({ kind: "offer", versions: [] });
const unavailable = { code: "UNAVAILABLE" };

describe("a call", () => {
  it("is repeated with doubled waits, and then fails", async () => {
    const node = await OneNode.start();
    node.react = () => "lost";
    const calls = [node.follow(node.calls.ask("b", node.view, offer)), node.follow(node.calls.status("c", node.view))];
    await node.clock.advance(20_000);
    expect(node.questions("offer").map(({ atMs }) => atMs)).toEqual([0, 400, 1200, 2800, 6000]);
    expect(calls).toMatchObject([
      { endedAtMs: 12_400, error: unavailable },
      { endedAtMs: 1200, result: null },
    ]);
  });

  it("takes only its own answer from its own node, and leaves no timer", async () => {
    const node = await OneNode.start();
    node.react = () => "lost";
    const call = node.calls.ask("b", node.view, offer);
    const { req = 0, ring } = node.asked[0]?.ask ?? {};
    const answer = (sender: string, to: number, index: number) =>
      node.calls.receive(sender, { type: "ringAnswer", req: to, body: { kind: "done", indexes: [index] } });
    answer("c", req, 1);
    answer("b", req + 1, 2);
    answer("b", req, 3);
    expect([await call, ring, node.clock.armed]).toEqual([[3], node.view.checksum, 0]);
  });

  it("fails at once on a refusal, or if its question cannot be read. The node does not count as silent", async () => {
    const node = await OneNode.start();
    node.react = () => ({ kind: "refused" });
    const unreadable = (): never => {
      throw new Error("damaged");
    };
    const calls = [offer, unreadable].map((question) => node.follow(node.calls.ask("b", node.view, question)));
    const status = node.follow(node.calls.status("b", node.view));
    await node.clock.settle();
    for (const { ask } of node.asked) node.calls.undelivered(ask);
    await node.clock.advance(100);
    expect(calls).toMatchObject(Array(2).fill({ endedAtMs: 0, error: unavailable }));
    expect([status.result, node.calls.silentMs("b")]).toEqual([null, 0]);
  });

  it("ends when the calls are closed, and no later one is sent", async () => {
    const node = await OneNode.start();
    node.react = () => "lost";
    const open = node.follow(node.calls.status("b", node.view));
    node.calls.close();
    const later = node.follow(node.calls.status("b", node.view));
    await node.clock.settle();
    expect([open.result, later.result, node.asked.length, node.clock.armed]).toEqual([null, null, 1, 0]);
  });
});

it("a node is silent from the first failed call until its next message", async () => {
  const node = await OneNode.start();
  node.react = (to) => (to === "b" ? "undelivered" : undefined);
  for (let round = 0; round < 2; round += 1) {
    const answers = Promise.all(["b", "c"].map((to) => node.calls.status(to, node.view)));
    await node.clock.advance(100);
    expect(await answers).toEqual([null, progress()]);
  }
  expect([node.calls.silentMs("b"), node.calls.silentMs("c")]).toEqual([200, 0]);
  node.calls.noteContact("b");
  expect(node.calls.silentMs("b")).toBe(0);
});

it("no sleep ends after the close", async () => {
  const node = await OneNode.start();
  const { sleeps } = node.ports;
  const ends = [10, 30].map((ms) => node.follow(sleeps.sleep(ms)));
  await node.clock.advance(20);
  sleeps.close();
  ends.push(node.follow(sleeps.sleep(0)));
  await node.clock.advance(100);
  expect(ends.map(({ endedAtMs }) => endedAtMs)).toEqual([10, undefined, undefined]);
});

it("the throttle shares one budget under load, saves none up, and is off without load", async () => {
  const node = await OneNode.start({ ringHandoffRate: 100 });
  const { throttle } = node.ports;
  expect([throttle.book(1000), throttle.batchSize]).toEqual([0, 128]);
  node.isBusy = true;
  expect([throttle.book(10), throttle.book(5), throttle.batchSize]).toEqual([100, 150, 32]);
  await node.clock.advance(1000);
  expect(throttle.book(10)).toBe(100);
});
