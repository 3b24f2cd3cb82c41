// @module-tag users-xstate
/** What an observer tells the inspector about contexts and tasks. Source: docs/guides/INSPECTOR.md, "Your own statecharts". */
import { setImmediate } from "node:timers";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import {
  type AnyStateMachine,
  assign,
  createActor,
  createMachine,
  fromCallback,
  fromPromise,
  fromTransition,
  setup,
  spawnChild,
} from "xstate";
import { type ActorOptions, InspectedActors } from "#api/inspection/inspected-actors";
import { collectGarbage } from "#api/wiring/garbage-collector";
import type { TraceRecord } from "#protocol/trace";
import { readApplicationFrame } from "#visualizer/application/application-frames";
import { joiningGuards, splitGuards } from "#visualizer/application/guard-frames";
import { payloadOf } from "#visualizer/application/step-outcome";
import { taskChart } from "#visualizer/application/task-chart";
import { InspectedState } from "#visualizer/history/world";
import { Charts } from "#visualizer/server/charts";
import { VirtualClock } from "#test/support/virtual-clock";

beforeEach(() => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
});

/** Folds the frames as an inspector does. `shown` has the state and the context of each actor. */
function observer(onChart = (_frame) => {}) {
  const world = new InspectedState();
  const records: TraceRecord[] = [];
  const charts = new Map<string, string[]>();
  const take = joiningGuards((frame) => {
    if (frame.type === "machine") onChart(frame);
    if (frame.type === "machine")
      charts.set(
        frame.key,
        frame.definition.transitions.map(({ guard }) => guard),
      );
    for (const record of frame.type === "records" ? frame.records : []) {
      const machine = record.machine === "task" ? taskChart.id : record.machine;
      world.take({ what: "record", serial: records.push(record), time: 0, record: { ...record, machine } });
    }
  });
  const actors = new InspectedActors({
    isReady: () => true,
    sendFrame: (sent) => {
      for (const part of splitGuards(sent)) {
        const frame = readApplicationFrame(JSON.stringify(part));
        if (frame === null) records.length = 0;
        else take(frame);
      }
    },
  });
  onTestFinished(() => actors.close());
  const follow = (machine: AnyStateMachine, options: ActorOptions = {}) => {
    const actor = createActor(machine);
    return { actor, stop: actors.follow(actor, options), started: actor.start() };
  };
  const shown = async () => {
    await vi.advanceTimersByTimeAsync(100);
    return Object.fromEntries([...world.actors].map(([name, { at, context }]) => [name, [String(at), context]]));
  };
  return { follow, shown, records, actors, guards: () => [...charts.values()].flat() };
}

describe("a context that took too long to read", () => {
  const counter = (id: string) =>
    createMachine({
      id,
      context: { count: 0, rows: Array.from({ length: 40 }, (_, n) => ({ n })) },
      on: { add: { actions: assign({ count: ({ context }) => context["count"] + 1 }) } },
    });

  /** Each look at the clock takes a millisecond, and the waits of the test count too. */
  function slowDown(): void {
    let looks = 0;
    const spy = vi.spyOn(performance, "now").mockImplementation(() => Date.now() + (looks += 1));
    onTestFinished(() => spy.mockRestore());
  }

  it("is whole once its actor rests, although another actor stays busy, and then costs nothing", async () => {
    slowDown();
    const { follow, shown, records } = observer();
    const [resting, busy] = [follow(counter("resting")).actor, follow(counter("busy")).actor];
    for (let n = 0; n < 100; n += 1) resting.send({ type: "add" });
    expect(JSON.stringify((await shown())["resting"])).toContain("left out");
    for (let n = 0; n < 500; n += 1) {
      busy.send({ type: "add" });
      await vi.advanceTimersByTimeAsync(20);
    }
    expect((await shown())["resting"]).toEqual(["", resting.getSnapshot().context]);
    await vi.advanceTimersByTimeAsync(10_000);
    expect((await shown())["busy"]).toEqual(["", busy.getSnapshot().context]);
    expect(records.filter(({ kind }) => kind === "snapshot")).toHaveLength(4);
    expect(vi.getTimerCount()).toBe(0);
  });

  it("is whole before the inspection ends", () => {
    slowDown();
    const { follow, records, actors } = observer();
    const { actor, stop } = follow(counter("brief"));
    for (let n = 0; n < 100; n += 1) actor.send({ type: "add" });
    stop();
    actors.flush();
    expect(records.findLast(({ kind }) => kind !== "stopped")?.context).toEqual(actor.getSnapshot().context);
  });
});

describe("promises and callbacks", () => {
  const load = fromPromise(async ({ input }: { input: { id: number; token: string } }) => {
    await new Promise((resolve) => setTimeout(resolve, 1000));
    if (input.id < 0) throw new Error("no such user");
    return { name: "Ada" };
  });
  const profile = setup({ actors: { load, clock: fromCallback(() => undefined) } }).createMachine({
    id: "profile",
    context: { token: "s3cret" },
    initial: "idle",
    on: { open: ".loading", close: ".idle" },
    states: {
      idle: {},
      loading: {
        invoke: [
          {
            src: "load",
            input: ({ context, event }) => ({ id: event["id"] as number, token: context["token"] as string }),
            onDone: "idle",
            onError: "idle",
          },
          { id: "tick", src: "clock" },
        ],
      },
    },
  });

  it("are listed with input, status and result, until their next run", async () => {
    const { follow, shown } = observer();
    const { actor, stop } = follow(profile);
    const input = (id: number) => ({ id, token: "s3cret" });
    actor.send({ type: "open", id: 1 });
    expect(await shown()).toMatchObject({
      "profile/load": ["active", { input: input(1) }],
      "profile/tick": ["active", {}],
    });
    await vi.advanceTimersByTimeAsync(1000);
    expect(await shown()).toMatchObject({
      "profile/load": ["done", { input: input(1), output: { name: "Ada" } }],
      "profile/tick": ["stopped", {}],
    });
    actor.send({ type: "open", id: -1 });
    await vi.advanceTimersByTimeAsync(1000);
    expect((await shown())["profile/load"]).toEqual(["error", { input: input(-1), error: "Error: no such user" }]);
    actor.send({ type: "open", id: 2 });
    actor.send({ type: "close" });
    expect((await shown())["profile/load"]).toEqual(["stopped", { input: input(2) }]);
    expect(Object.keys(await shown())).toHaveLength(3);
    stop();
    expect(await shown()).toEqual({});
  });

  it.each(["done", "error", "stopped"])(
    "that are %s keep nothing alive, and a later page still shows them",
    async (status) => {
      const { follow, shown, records, actors } = observer();
      const held: WeakRef<object>[] = [];
      const watched = <T extends object>(value: T): T => (held.push(new WeakRef(value)), value);
      const src = fromPromise(async ({ self }) => {
        watched(self);
        if (status === "stopped") await new Promise(() => {});
        if (status === "error") throw watched(new Error("torn"));
        return watched({ rows: 3 });
      });
      const invoke = { id: "load", src, input: () => watched({ id: 1 }), onDone: "idle", onError: "idle" };
      const states = { loading: { invoke, on: { close: "idle" } }, idle: {} };
      const { actor } = follow(createMachine({ id: "app", initial: "loading", states }));
      await shown();
      actor.send({ type: "close" });
      const first = (await shown())["app/load"];
      await new Promise((resolve) => setImmediate(resolve));
      collectGarbage();
      expect(held.map((one) => one.deref()).filter(Boolean)).toEqual([]);
      records.length = 0;
      actors.announce();
      await shown();
      const result = { done: { output: { rows: 3 } }, error: { error: "Error: torn" } }[status];
      expect(first).toEqual([status, { input: { id: 1 }, ...result }]);
      expect(records.find((record) => record.actor === "app/load")).toMatchObject({
        after: [status],
        context: first[1],
      });
    },
  );

  it("keep only the shown start of a long text", async () => {
    const { follow, shown } = observer();
    const src = fromPromise(async () => "ü€".repeat(2 ** 20).toUpperCase());
    const states = { loading: { invoke: { src, onDone: "idle" } }, idle: {} };
    const heapBytes = () => (collectGarbage(), process.memoryUsage().heapUsed);
    const before = heapBytes();
    for (let n = 0; n < 20; n += 1) follow(createMachine({ initial: "loading", states }));
    await shown();
    expect(heapBytes() - before).toBeLessThan(20 * 2 ** 20);
  });

  it("show an output that is undefined", async () => {
    const { follow, shown } = observer();
    follow(createMachine({ id: "app", invoke: { id: "load", src: fromPromise(async () => undefined) } }));
    expect((await shown())["app/load"]).toEqual(["done", { output: "(undefined)" }]);
  });

  it("show no values below an actor whose context is restricted", async () => {
    const { follow, shown, records } = observer();
    const child = createMachine({ invoke: { id: "load", src: load, input: { id: 1, token: "s3cret" } } });
    follow(createMachine({ id: "app", invoke: { id: "child", src: child } }), { context: () => ({}) });
    follow(profile, { context: () => ({}) }).actor.send({ type: "open", id: 1 });
    expect(await shown()).toMatchObject({ "app/child/load": ["active", {}], "profile/load": ["active", {}] });
    expect(JSON.stringify(records)).not.toContain("s3cret");
  });

  it("are at most 20 for an actor, and those that have ended make room", async () => {
    const { follow, shown } = observer();
    const spawning = assign(({ spawn, event }) => ({
      last: spawn(load, { id: `n${event["id"]}`, input: event as never }),
    }));
    const { actor } = follow(createMachine({ id: "pool", on: { run: { actions: spawning } } }));
    for (let id = 0; id < 21; id += 1) actor.send({ type: "run", id });
    expect(Object.keys(await shown())).toHaveLength(1 + 20);
    await vi.advanceTimersByTimeAsync(1000);
    actor.send({ type: "run", id: 21 });
    const names = Object.keys(await shown());
    expect([names.length, names.includes("pool/n21"), names.includes("pool/n0")]).toEqual([1 + 20, true, false]);
  });
});

describe("tasks displace nothing of the machines", () => {
  const rows = Array.from({ length: 50 }, (_, n) => ({ n, name: `row ${n}` }));
  const worker = (input: unknown) =>
    createMachine({
      id: "worker",
      context: { count: 0 },
      on: { next: { target: ".busy", reenter: true, actions: assign({ count: ({ event }) => event["n"] as number }) } },
      initial: "busy",
      states: { busy: { invoke: [1, 2, 3].map((n) => ({ id: `t${n}`, src: fromCallback(() => undefined), input })) } },
    });

  it("in the queue", async () => {
    const { follow, shown, records } = observer();
    const { actor } = follow(worker(1));
    for (let n = 1; n <= 400; n += 1) actor.send({ type: "next", n });
    expect((await shown())["worker/t3"]).toEqual(["active", { input: 1 }]);
    expect(records.filter(({ event }) => event === "next")).toHaveLength(400);
  });

  it("in the time for reading, and are whole once they rest", async () => {
    let looks = 0;
    const spy = vi.spyOn(performance, "now").mockImplementation(() => Date.now() + (looks += 1) / 10);
    onTestFinished(() => spy.mockRestore());
    const { follow, shown, records } = observer();
    const { actor } = follow(worker(rows));
    for (let n = 1; n <= 50; n += 1) actor.send({ type: "next", n });
    await vi.advanceTimersByTimeAsync(10_000);
    const counts = records.filter(({ event }) => event === "next").map(({ context }) => context["count"]);
    expect(counts).toEqual(rows.map(({ n }) => n + 1));
    expect((await shown())["worker/t3"]).toEqual(["active", { input: rows }]);
  });

  it("in the history, however often their own state changes", async () => {
    const { follow, shown, records } = observer();
    const src = fromTransition((count: number) => count + 1, 0);
    const { actor } = follow(createMachine({ id: "app", invoke: { id: "count", src } }));
    for (let n = 0; n < 10; n += 1) {
      await shown();
      actor.getSnapshot().children["count"]?.send({ type: "add" });
    }
    expect(records.filter((record) => record.actor === "app/count")).toHaveLength(1);
  });

  it("in the list of actors", async () => {
    const { follow, shown } = observer();
    const invoke = Array.from({ length: 20 }, (_, n) => ({ id: `t${n}`, src: fromCallback(() => undefined) }));
    const machine = createMachine({ invoke });
    for (let n = 0; n < 220; n += 1) {
      follow(machine, { name: `m${n}` });
      await vi.advanceTimersByTimeAsync(25);
    }
    expect(Object.keys(await shown()).filter((name) => !name.includes("/"))).toHaveLength(220);
  });
});

describe("the params of guards", () => {
  const gate = (key: string, id = "gate") =>
    setup({ guards: { hasKey: (_, _params: { key: string }) => true } }).createMachine({
      id,
      on: { open: { guard: { type: "hasKey", params: { key } } } },
    });

  it("are hidden at and below an actor whose context is restricted", async () => {
    const { follow, shown, guards } = observer();
    const secret = gate("s3cret");
    follow(secret, { context: () => ({}) });
    follow(createMachine({ invoke: { src: secret } }), { context: () => ({}) });
    await shown();
    expect(guards()).toEqual(["hasKey"]);
  });

  it("make no chart for each machine of a factory, and no machine shows those of another", async () => {
    const { follow, shown, guards, records } = observer();
    for (const [n, key] of ["a", "b", "c", "a"].entries()) follow(gate(key), { name: `m${n}` });
    await shown();
    expect(guards()).toEqual(['hasKey(key: "a")', "hasKey"]);
    const [first, second] = records.map(({ machine }) => machine);
    expect(records.map(({ machine }) => machine)).toEqual([first, second, second, first]);
  });

  it("leave room for the machines of 256 factories, and no more", async () => {
    const charts = new Charts({ machines: {}, recorded: null, clock: new VirtualClock(), changed: () => undefined });
    onTestFinished(() => charts.close());
    const names = [];
    const { follow, shown } = observer((frame) => names.push(charts.add(frame.definition, undefined, frame.plain)));
    for (let n = 0; n < 257; n += 1) for (const key of ["a", "b"]) follow(gate(key, `m${n}`));
    await shown();
    expect(names.slice(0, -2)).not.toContain(undefined);
    expect(names.slice(2 * 256)).toEqual([undefined, undefined]);
  });

  it("make no chart for each subset of the guards that differ", async () => {
    const charts = new Charts({ machines: {}, recorded: null, clock: new VirtualClock(), changed: () => undefined });
    onTestFinished(() => charts.close());
    for (let bits = 0; bits < 8; bits += 1) {
      const { follow, shown } = observer((frame) => charts.add(frame.definition, undefined, frame.plain));
      follow(createMachine({ on: { go: [1, 2, 4].map((bit) => ({ guard: { type: "is", params: bits & bit } })) } }));
      await shown();
    }
    expect(charts.definitions.machines).toHaveLength(1);
  });

  it("make no chart for each load of a tab either", async () => {
    const charts = new Charts({ machines: {}, recorded: null, clock: new VirtualClock(), changed: () => undefined });
    onTestFinished(() => charts.close());
    const names = [];
    for (const key of ["a", "b", 'c) and "(d', "a"]) {
      const { follow, shown } = observer((frame) => names.push(charts.add(frame.definition, undefined, frame.plain)));
      follow(gate(key));
      await shown();
    }
    const guards = charts.definitions.machines.map(({ definition }) => definition.transitions[0].guard);
    expect(guards).toEqual(["hasKey"]);
    expect(names).toEqual(["gate", "gate", "gate", "gate"]);
  });

  it("are read only as far as a label can show them, and a table that guards share is listed once", async () => {
    const table = Object.fromEntries(Array.from({ length: 300 }, (_, n) => [`sku${n}`, { price: n }]));
    const [read, listed] = [vi.spyOn(Object, "getOwnPropertyDescriptor"), vi.spyOn(Object, "keys")];
    onTestFinished(() => [read, listed].forEach((spy) => spy.mockRestore()));
    const { follow, shown, guards } = observer();
    const guarded = (step) => ({ guard: { type: "isListed", params: { table, step } } });
    for (const id of ["a", "b"]) follow(createMachine({ id, on: { buy: guarded(1), sell: guarded(2) } }));
    await shown();
    expect(listed.mock.calls.filter(([value]) => value === table)).toHaveLength(1);
    expect(read.mock.calls.filter(([, name]) => /^(sku|price)/.test(String(name))).length).toBeLessThan(4 * 50);
    expect(guards()).toEqual(Array(4).fill("isListed(…)"));
  });
});

it("the id of a task is hidden where the context is, because it may be made of that", async () => {
  const { follow, shown, records } = observer();
  const mail = fromPromise(async () => undefined);
  const entry = [mail, "mail"].map((src) => spawnChild(src, { id: ({ context }) => `${typeof src} ${context.email}` }));
  follow(createMachine({ context: { email: "s3cret" }, entry }, { actors: { mail } }), { context: () => ({}) });
  await shown();
  const names = records.filter(({ machine }) => machine === "task").map(({ actor }) => actor.split("/").at(-1));
  expect(new Set(names)).toEqual(new Set(["task", "mail"]));
  expect(JSON.stringify(records)).not.toContain("s3cret");
});

it("an event keeps the keywords of JSON-LD", async () => {
  const { follow, shown, records } = observer();
  const payload = { "@context": "https://schema.org", "@type": "Person", "@id": "ada" };
  follow(createMachine({})).actor.send({ type: "publish", ...payload });
  await shown();
  expect(payloadOf(records.find(({ event }) => event === "publish").data)).toEqual(payload);
});

describe("a child that XState does not list", () => {
  const kid = createMachine({ id: "kid", initial: "idle", states: { idle: {} } });
  const never = fromCallback(() => undefined);

  it("is shown if a namesake has displaced it", async () => {
    const { follow, records, shown } = observer();
    follow(createMachine({ id: "app", entry: [never, kid].map((src) => spawnChild(src, { id: "load" })) }));
    await shown();
    const own = records.filter(({ actor, kind }) => actor === "app/load" && kind === "snapshot");
    expect(own.map(({ after }) => String(after)).toSorted()).toEqual(["active", "idle"]);
  });

  it("keeps running when `spawnChild` starts the next one without an id", async () => {
    const { follow, shown } = observer();
    const { actor } = follow(createMachine({ id: "app", on: { add: { actions: spawnChild(kid) } } }));
    for (let count = 0; count < 3; count += 1) actor.send({ type: "add" });
    expect(Object.keys(await shown())).toHaveLength(1 + 3);
  });

  it("adds no work to its parent's steps once there are more than the page can list", () => {
    const children = [];
    const child = fromCallback(({ self }) => void children.push(self));
    const { actor } = observer().follow(createMachine({ on: { add: { actions: spawnChild(child) } } }));
    for (let count = 0; count < 1200; count += 1) actor.send({ type: "add" });
    const read = vi.spyOn(children[1100], "getSnapshot");
    actor.send({ type: "add" });
    expect(read).not.toHaveBeenCalled();
  });
});

describe("under React's StrictMode", () => {
  const machine = createMachine({ id: "app", invoke: { id: "kid", src: createMachine({}) } });

  /** Stops an actor as @xstate/react does, which leaves it ready for another start. */
  function suspend(actor): void {
    const all = [actor, ...Object.values(actor.getSnapshot().children)].map((one) => [one, one.getSnapshot()]);
    actor.stop();
    for (const [one, snapshot] of all) Object.assign(one, { _processingStatus: 0, _snapshot: snapshot });
  }

  it.each([
    ["has no stop that is undone at once", 0, []],
    ["ends with the restart if the stop was sent", 1000, ["xstate.init", "xstate.init"]],
  ])("the log %s", async (_, pauseMs, events) => {
    const { actors, follow, records, shown } = observer();
    const { actor, stop } = follow(machine);
    suspend(actor);
    stop();
    vi.advanceTimersByTime(pauseMs);
    actors.follow(actor.start(), {});
    expect(Object.keys(await shown())).toEqual(["app", "app/kid"]);
    const lines = records.filter(({ kind }) => kind !== "snapshot");
    expect(lines.slice(-2).map(({ event }) => event)).toEqual(events);
  });

  it("an inspection that has lasted reports the restart", async () => {
    const { follow, records, shown } = observer();
    const { actor } = follow(machine);
    suspend(actor);
    actor.start();
    await shown();
    expect(records.findLast((one) => one.actor === "app")).toMatchObject({ event: "xstate.init", data: {} });
  });
});
