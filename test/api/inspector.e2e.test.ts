/** `quorate/inspector` for other people's machines, and the faults of `quorate up --controls`. */
import { createWebSocketReceiver, type StatelyInspectionEvent } from "@statelyai/inspect";
import { createActor, createMachine, fromPromise } from "xstate";
import { describe, expect, it, vi } from "vitest";
import { faultBus, noFaults, type NodeFaults } from "#cli/node/fault-bus";
import { inspectActor } from "#api/inspector";
import { kvCommands, localCommands } from "#cli/inspect/inspector-commands";
import { otherSide } from "#cli/up/node-processes";
import type { Message } from "#protocol/messages";
import { MemoryNetwork } from "#transport/memory-bus";
import { VirtualClock } from "#test/support/virtual-clock";

const light = createMachine({
  id: "light",
  initial: "red",
  context: { big: "x".repeat(10_000), when: new Date(0), more: new Map([["a", 1n]]) },
  states: { red: { on: { go: "green" } }, green: {} },
});

/** What Stately's inspector would get, from the moment on when it is connected. */
async function watched(server: string): Promise<StatelyInspectionEvent[]> {
  const events: StatelyInspectionEvent[] = [];
  const probe = createActor(light, { id: "probe" }).start();
  const inspection = await inspectActor(probe);
  createWebSocketReceiver({ server }).subscribe((event) => void events.push(event));
  await vi.waitFor(() => expect(events.length).toBeGreaterThan(0), { timeout: 600_000 });
  await inspection.stop();
  return events;
}

describe("inspectActor", () => {
  it("shows an actor under its machine's chart, with a context that is bounded and plain", async () => {
    const actor = createActor(light, { id: "crossing" });
    const inspection = await inspectActor(actor, { port: 0 });
    expect(inspection.url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/\?token=/);
    actor.start();
    const events: StatelyInspectionEvent[] = [];
    createWebSocketReceiver({ server: inspection.statelyUrl }).subscribe((event) => void events.push(event));
    await vi.waitFor(() => expect(events.some(({ type }) => type === "@xstate.actor")).toBe(true), {
      timeout: 600_000,
    });
    actor.send({ type: "go" });
    await vi.waitFor(
      () => expect(events.at(-1)).toMatchObject({ type: "@xstate.snapshot", snapshot: { value: "green" } }),
      { timeout: 600_000 },
    );
    const snapshot = events.at(-1) as { snapshot: { context: { big: string; when: string; more: object } } };
    expect(snapshot.snapshot.context).toMatchObject({ when: "1970-01-01T00:00:00.000Z", more: { a: "(1n)" } });
    expect(snapshot.snapshot.context.big.length).toBeLessThan(600);
    await inspection.stop();
    await inspection.stop();
  });

  it("adds later actors to the same page, under names of their own", async () => {
    const first = await inspectActor(createActor(light, { id: "a" }).start(), { port: 0 });
    const second = await inspectActor(createActor(light, { id: "a" }).start());
    expect(second.url).toBe(first.url);
    await first.stop();
    await second.stop();
    await expect(fetch(first.url)).rejects.toThrow("fetch failed");
  });

  it.each(["peer", "messages", "odd"])(
    "throws nothing into the program, and leaves no step out: machine %s",
    async (id) => {
      const { proxy, revoke } = Proxy.revocable({}, {});
      revoke();
      const context = {
        proxy,
        get thrown(): never {
          throw new Error("a getter of the program");
        },
      };
      const machine = createMachine({
        id,
        context,
        initial: "a",
        states: { a: { on: { "*": "b" } }, b: { on: { "*": "a" } } },
      });
      const actor = createActor(machine, { id: "odd" });
      const inspection = await inspectActor(actor, { port: 0 });
      const seen = await watched(inspection.statelyUrl);
      actor.start();
      await vi.waitFor(() => expect(seen.some(({ type }) => type === "@xstate.actor")).toBe(true), {
        timeout: 600_000,
      });
      const events = [
        { type: "response", body: null },
        { type: "x", fact: null, replies: 5 },
        { type: "y", to: proxy, req: 1 },
      ];
      for (const event of events) actor.send(event);
      expect(actor.getSnapshot().value).toBe("b");
      const types = () => seen.flatMap((event) => (event.type === "@xstate.event" ? [event.event.type] : []));
      await vi.waitFor(() => expect(types().slice(-3)).toEqual(["response", "x", "y"]), { timeout: 600_000 });
      await inspection.stop();
    },
  );

  it("shows actors that a machine invokes and spawns, until they stop; a machine that comes later has its chart, too", async () => {
    const parent = createMachine({
      id: "parent",
      initial: "waiting",
      states: {
        waiting: { on: { go: "working" } },
        working: { invoke: { id: "bulb", src: light }, on: { end: "waiting" } },
      },
    });
    const actor = createActor(parent, { id: "p" });
    const inspection = await inspectActor(actor, { port: 0 });
    const seen = await watched(inspection.statelyUrl);
    actor.start();
    actor.send({ type: "go" });
    const bulb = () => seen.find((event) => event.type === "@xstate.actor" && event.sessionId === "light:p/bulb");
    await vi.waitFor(() => expect(bulb()).toMatchObject({ definition: expect.stringContaining("red") }), {
      timeout: 600_000,
    });
    actor.send({ type: "end" });
    const last = () =>
      seen.findLast((event) => event.type === "@xstate.snapshot" && event.sessionId === "light:p/bulb");
    await vi.waitFor(() => expect(last()).toMatchObject({ snapshot: { status: "stopped" } }), { timeout: 600_000 });
    await inspection.stop();
  });

  it("refuses an actor without a chart", async () => {
    const promise = createActor(fromPromise(() => Promise.resolve(1)));
    await expect(inspectActor(promise, { port: 0 })).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  });
});

describe("faults on purpose", () => {
  function pair() {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ cluster: "demo", defer: (deliver) => clock.defer(deliver) });
    let faults: NodeFaults = noFaults;
    const n1 = faultBus(network.bus("n1", "b1"), () => faults, clock, { below: () => 10 });
    const n2 = network.bus("n2", "b2");
    const received: string[] = [];
    n2.subscribe({ kind: "peer", node: "n2" }, () => void received.push("n2"));
    n1.subscribe({ kind: "peer", node: "n1" }, () => void received.push("n1"));
    n2.subscribe({ kind: "reply", id: n2.address }, () => void received.push("client"));
    const probe = (from: string, to: string): Message => ({ type: "probe", ensemble: "demo", from, to, req: 1 });
    const both = async () => {
      received.length = 0;
      n1.publish({ kind: "peer", node: "n2" }, [probe("n1", "n2")]);
      n2.publish({ kind: "peer", node: "n1" }, [probe("n2", "n1")]);
      n1.publish({ kind: "reply", id: n2.address }, [
        {
          type: "located",
          id: 1,
          node: "n1",
          nodeTime: 0,
          peers: [],
          membership: null,
          versions: null,
          requestTimeoutMs: 0,
          leaderChanges: [],
        },
      ]);
      await clock.advance(1);
      return [...received].sort();
    };
    return { clock, both, received, set: (next: Partial<NodeFaults>) => (faults = { ...noFaults, ...next }) };
  }

  it("cut nodes off from each other, both ways, and from nobody else", async () => {
    const { both, set } = pair();
    expect(await both()).toEqual(["client", "n1", "n2"]);
    set({ cut: ["n2"] });
    expect(await both()).toEqual(["client"]);
    set({});
    expect(await both()).toEqual(["client", "n1", "n2"]);
  });

  it("delay and lose what a node sends to others", async () => {
    const { both, set, clock, received } = pair();
    set({ delayMs: 50 });
    expect(await both()).toEqual(["client", "n1"]);
    await clock.advance(60);
    expect(received).toContain("n2");
    set({ dropPercent: 11 });
    expect(await both()).toEqual(["client", "n1"]);
    set({ dropPercent: 10 });
    expect(await both()).toEqual(["client", "n1", "n2"]);
  });

  it("cut every node off from the other side of the cut", () => {
    const names = ["n1", "n2", "n3"];
    expect(names.map((name) => otherSide(names, name, { cut: ["n1"] }))).toEqual([["n2", "n3"], ["n1"], ["n1"]]);
    expect(names.map((name) => otherSide(names, name, { cut: [] }))).toEqual([[], [], []]);
  });

  it("are checked before they are carried out", async () => {
    const controls = { pause: vi.fn(), resume: vi.fn(), kill: vi.fn(), restart: vi.fn(), faults: vi.fn() };
    const commands = localCommands(controls);
    const bad = [
      { cut: "n1", delayMs: 0, dropPercent: 0 },
      { cut: [], delayMs: -1, dropPercent: 0 },
      { cut: [], delayMs: 0, dropPercent: 101 },
    ];
    for (const args of bad) {
      await expect(commands["net.faults"]?.run(args)).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
    }
    expect(controls.faults).not.toHaveBeenCalled();
    await expect(commands["node.kill"]?.run({})).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
    const noted = vi.fn();
    await commands["node.kill"]?.run({ node: "n2" }, noted);
    expect(controls.kill).toHaveBeenCalledWith("n2");
    expect(noted.mock.calls).toEqual([["n2 was killed"]]);
    expect(Object.values(commands).every(({ changes }) => changes)).toBe(true);
  });
});

it("only reading keys is allowed without controls", () => {
  const commands = kvCommands({} as never);
  const free = Object.entries(commands).flatMap(([name, { changes }]) => (changes ? [] : [name]));
  expect(free).toEqual(["kv.get", "kv.list"]);
});
