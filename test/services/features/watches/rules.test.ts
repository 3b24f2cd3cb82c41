/** Short cases of the rules in GUARANTEES.md, "Watches", for `npm test`. watches.test.ts has the long ones. */
import { beforeEach, describe, expect, it } from "vitest";
import type { Message } from "#protocol/messages";
import type { EnsembleClient, WatchEvent, WatchOptions } from "#services/types/public-types";
import type { TestCluster } from "../../node/cluster.ts";
import { clientOf, codeOf, ended, serving, type TestClient } from "../locks/clients.ts";

const selector = { prefix: "s/" };
let cluster: TestCluster;
let writer: EnsembleClient;
let reader: TestClient;

beforeEach(async () => {
  cluster = await serving();
  writer = clientOf(cluster, "writer").store;
  reader = clientOf(cluster, "reader");
});

function textOf(event: WatchEvent<unknown>): string {
  if (event.type === "put") return `${event.entry.key}=${String(event.entry.value)}`;
  return event.type === "delete" ? `-${event.key}` : event.type;
}

/** Starts a watch whose reader keeps up, and waits until it is synced. */
async function follow(options: WatchOptions = {}, store = reader.store) {
  const watch = store.watch(selector, options);
  const events: WatchEvent<unknown>[] = [];
  const told = (): string[] => events.map(textOf);
  void (async () => {
    for await (const event of watch) events.push(event);
  })();
  await cluster.until(() => told().includes("synced"));
  return { watch, events, told };
}

async function whileLosing(type: Message["type"], work: () => Promise<unknown>): Promise<void> {
  cluster.loses = (_, { messages }) => messages.some((message) => message.type === type);
  await ended(cluster, work());
  cluster.loses = () => false;
}

/** Writes more than the leader's history keeps, to a key that no watch selects. */
function overflowHistory(): Promise<unknown> {
  return Promise.all(Array.from({ length: 45 }, () => writer.put("other", Buffer.alloc(100_000))));
}

describe("a watch", () => {
  it("delivers a write with an unknown outcome only once a quorum has it (W1)", async () => {
    const { told } = await follow();
    cluster.loses = (_, { messages }) => messages.some(({ type }) => type === "put");
    expect(await codeOf(cluster, writer.put("s/a", 1, { timeoutMs: 200 }))).toBe("UNKNOWN_OUTCOME");
    await cluster.clock.advance(200);
    expect(told()).toEqual(["synced"]);
    cluster.loses = () => false;
    await cluster.until(() => told().includes("s/a=1"));
  });

  it("finds a lost change that no other follows (W2)", async () => {
    const { told } = await follow();
    await whileLosing("change", () => writer.put("s/a", 1));
    expect(told()).toEqual(["synced"]);
    await cluster.clock.advance(2000);
    expect(told()).toEqual(["synced", "s/a=1"]);
  });

  it("waits for a change that may only be late, before it fetches that from the history (W2)", async () => {
    const { told } = await follow();
    await whileLosing("change", () => writer.put("s/a", 1));
    const times: number[] = [];
    cluster.loses = (_, { messages }) => {
      for (const one of messages) if (one.type === "request" && one.op === "watch") times.push(cluster.clock.now());
      return false;
    };
    await cluster.until(() => told().includes("s/a=1"));
    await cluster.clock.advance(100);
    expect(times).toHaveLength(2);
    expect(times[1]! - times[0]!).toBeGreaterThanOrEqual(100);
  });

  it("of every change reports a reset if a lost value has left the history (W2)", async () => {
    const { told } = await follow({ changes: "every" });
    await whileLosing("change", async () => {
      for (const value of [1, 2]) await writer.put("s/a", value);
      await overflowHistory();
    });
    await cluster.clock.advance(2000);
    expect(told()).toEqual(["synced", "reset", "s/a=2", "synced"]);
  });

  it("delivers the deletes of a comparison that has lost its leader before it could queue them (W2)", async () => {
    await ended(cluster, writer.put("s/a", 1));
    const { told } = await follow();
    await whileLosing("change", () => writer.delete("s/a").then(overflowHistory));
    let phase: "before" | "writing" | "written" | "cut off" = "before";
    // The comparison waits until a write has moved the history on. The replay of that write then gets no answer.
    cluster.loses = (_, { messages }) =>
      messages.some((message) => {
        if (message.type !== "request") return message.type === "change";
        if (message.op === "list" && phase === "before") {
          phase = "writing";
          void writer.put("s/b", 1).then(() => (phase = "written"));
        }
        if (message.op === "list") return phase === "writing";
        const isReplay = message.op === "watch" && Buffer.from(message.value ?? []).includes("since");
        if (!isReplay || phase === "before") return false;
        phase = "cut off";
        return true;
      });
    await cluster.until(() => phase === "cut off", 30_000);
    await cluster.clock.advance(10_500);
    expect(told()).not.toContain("-s/a");
    cluster.loses = () => false;
    await cluster.clock.advance(5000);
    expect(told()).toEqual(expect.arrayContaining(["-s/a", "s/b=1"]));
  });

  it("buffers 10,000 events for a reader that has stopped (W3)", async () => {
    const watch = reader.store.watch(selector, { changes: "every" });
    const iterator = watch[Symbol.asyncIterator]();
    await ended(cluster, iterator.next());
    for (let round = 0; round < 101; round += 1) {
      const commit = writer.atomic();
      for (let key = 0; key < 100; key += 1) commit.put(`s/${key}`, round);
      await ended(cluster, commit.commit());
    }
    await cluster.clock.advance(1000);
    await ended(cluster, watch.close());
    let buffered = 0;
    while ((await iterator.next()).done !== true) buffered += 1;
    expect(buffered).toBe(10_000);
  });

  it("keeps its cursor usable while other keys fill the history (W4)", async () => {
    const { watch } = await follow();
    await ended(cluster, overflowHistory());
    await cluster.clock.advance(2000);
    const resumed = await follow({ from: { cursor: watch.cursor } }, writer);
    expect(resumed.told()).toEqual(["synced"]);
  });

  it("gets each of the last changes of a crashed leader from the next one (W5)", async () => {
    const { told } = await follow({ changes: "every" });
    await whileLosing("change", async () => {
      for (const value of [1, 2]) await writer.put("s/a", value);
    });
    cluster.kill((await cluster.serving()).name);
    expect(told()).toEqual(["synced"]);
    await cluster.until(() => told().includes("s/a=2"));
    expect(told()).toEqual(["synced", "s/a=1", "s/a=2"]);
  });

  it("gets a crashed leader's last changes in their order, also beside many mirrors of the same and other keys", async () => {
    const selectors = [selector, ...Array.from({ length: 70 }, (_, n) => ({ key: `other/${n}` }))];
    const [mirror] = await ended(cluster, Promise.all(selectors.map((one) => reader.store.mirror(one))));
    const { told } = await follow();
    await cluster.clock.advance(1500);
    const keys = ["s/c", "s/a", "s/d", "s/b"];
    await whileLosing("change", async () => {
      for (const key of keys) await writer.put(key, 1);
    });
    cluster.kill((await cluster.serving()).name);
    await cluster.until(() => told().length > keys.length && mirror?.size === keys.length);
    expect(told()).toEqual(["synced", ...keys.map((key) => `${key}=1`)]);
  });

  it("compares its keys with a new leader at another time than the other watches (W6)", async () => {
    for (let n = 0; n < 20; n += 1) reader.store.watch(selector);
    await follow();
    await cluster.clock.advance(100);
    const times: number[] = [];
    cluster.loses = (_, { messages }) => {
      for (const one of messages) if (one.type === "request" && one.op === "list") times.push(cluster.clock.now());
      return false;
    };
    cluster.kill((await cluster.serving()).name);
    await cluster.until(() => times.length >= 20);
    expect(Math.max(...times) - Math.min(...times)).toBeGreaterThan(250);
  });

  it("of a dead process gets no change after 20 seconds (W7)", async () => {
    await ended(cluster, reader.store.watch(selector)[Symbol.asyncIterator]().next());
    await reader.bus.close();
    await ended(cluster, writer.put("s/a", 1));
    await cluster.clock.advance(20_000);
    expect(cluster.counts.get("change")).toBe(1);
    await ended(cluster, writer.put("s/a", 2));
    await cluster.clock.advance(100);
    expect(cluster.counts.get("change")).toBe(1);
  });

  it("that resumes between two deletes which a comparison has found starts over (W8)", async () => {
    await ended(cluster, Promise.all([writer.put("s/a", 1), writer.put("s/b", 1)]));
    const { events, told } = await follow();
    await whileLosing("change", async () => {
      for (const key of ["s/a", "s/b"]) await writer.delete(key);
      await overflowHistory();
    });
    await cluster.until(() => told().includes("-s/b"));
    const { cursor } = events.find(({ type }) => type === "delete")!;
    expect((await follow({ from: { cursor } }, writer)).told()).toEqual(["reset", "synced"]);
  });
});
