// @module-tag slow
/** The pending steps of relatives that do not stop a promise delay neither that promise nor the stop of its worker. */
import { expect, test, vi } from "vitest";
import { assign, fromPromise, sendParent, spawnChild } from "xstate";
import { durable } from "#api/actors";
import * as sources from "../../verification/availability/sources.ts";
import { connect, offer, startCluster, until } from "../../releases/same-work/virtual-cluster.mjs";
import { machineOf } from "../support.ts";

const over = { type: "final" };
const reporting = (length) => machineOf({ entry: Array.from({ length }, () => sendParent({ type: "ROW" })) });
const waiting = (ms) => machineOf({ initial: "on", states: { on: { after: { [ms]: "over" } }, over } });
const again = { guard: ({ context }) => context.n < 60, target: "on", reenter: true };
const count = assign({ n: ({ context }) => context.n + 1 });

/** Each backlog is a region that begins with the event GO. */
const backlogs = {
  "many messages": { invoke: { src: "rows" } },
  "a loop of children": { invoke: { src: "instant", onDone: [{ ...again, actions: count }, "idle"] } },
  "a timer behind a fan-out": { entry: Array.from({ length: 100 }, (_, n) => spawnChild("one", { id: `k${n}` })) },
};

function orderOf(backlog, deadline, timeoutMs, charge) {
  const charging = { src: "charge", onDone: [{ guard: ({ context }) => context.n > 20, target: "paid" }, "paid"] };
  const paying =
    deadline === "its own state"
      ? { invoke: charging, after: { [timeoutMs]: "late" } }
      : { invoke: [charging, { src: "deadline", onDone: "late" }] };
  const idle = (target) => ({ on: { GO: target } });
  const states = {
    pay: { initial: "idle", states: { idle: idle("paying"), paying, paid: {}, late: {} } },
    feed: { initial: "idle", states: { idle: idle("on"), on: backlogs[backlog] } },
    clock: { invoke: { src: "tick" } },
  };
  const actors = {
    charge,
    deadline: waiting(timeoutMs),
    tick: waiting(1000),
    rows: reporting(400),
    one: reporting(1),
    instant: machineOf({ initial: "over", states: { over } }),
  };
  return machineOf({ type: "parallel", context: { n: 0 }, states }, { actors });
}

const cases = Object.keys(backlogs).flatMap((backlog) =>
  ["its own state", "a child"].flatMap((deadline) => [4, 10].map((roundTripMs) => [backlog, deadline, roundTripMs])),
);

async function virtualStore(roundTripMs) {
  const cluster = startCluster(sources, roundTripMs, { seed: roundTripMs, nodes: 3 });
  // With the simulator's short drain, a worker's long chains of awaits would wait for the next event, up to 50 ms away.
  const settled = cluster.time.settled.bind(cluster.time);
  cluster.time.settled = () => settled(100);
  await until(cluster, "a leader", () => cluster.leader() !== undefined);
  const client = connect(cluster, "c");
  const { clock } = client;
  const sleep = (ms) => new Promise((resolve) => clock.setTimer(resolve, ms));
  const store = { ...client.store, [Symbol.for("quorate.testTime")]: { clock, workers: new Set() } };
  async function run(call) {
    const result = offer(cluster, [client], { count: 1, gapMs: 0, call });
    await until(cluster, "the program", () => result.open === 0);
    expect(result.errors).toEqual({});
  }
  return { store, clock, sleep, run };
}

test.each(cases)(
  "a promise has all of its timeout but 35 round trips beside %s, with its deadline in %s and round trips of %i ms",
  async (backlog, deadline, roundTripMs) => {
    const timeoutMs = 1000;
    const outageMs = 200;
    const { store, sleep, run } = await virtualStore(roundTripMs);
    const charge = fromPromise(() => sleep(timeoutMs - outageMs - 35 * roundTripMs));
    const open = () => durable(orderOf(backlog, deadline, timeoutMs, charge), { store, onError: () => undefined });
    let outcome;
    async function call() {
      const actors = open();
      const first = new AbortController();
      const working = open().work({ signal: first.signal });
      await actors.start("a");
      await sleep(500);
      first.abort();
      await working;
      // The tick becomes due between GO and the start of the next worker.
      await sleep(350);
      await actors.send("a", { type: "GO" });
      await sleep(outageMs);
      void open().work({ signal: new AbortController().signal });
      await sleep(3 * timeoutMs);
      outcome = (await actors.get("a")).value.pay;
    }
    await run(call);
    expect(outcome).toBe("paid");
  },
);

test("a worker stops at once while the relatives of a promise keep starting children", async () => {
  const { store, clock, sleep, run } = await virtualStore(4);
  const on = { invoke: { src: "instant", onDone: { target: "on", reenter: true } } };
  const instant = machineOf({ initial: "over", states: { over } });
  const loop = machineOf({ initial: "idle", states: { idle: { after: { 1000: "on" } }, on } }, { actors: { instant } });
  const config = { invoke: { src: "loop" }, on: { GO: { actions: spawnChild("mail") } } };
  const actors = durable(machineOf(config, { actors: { loop, mail: fromPromise(() => sleep(10)) } }), { store });
  let stopMs;
  await run(async () => {
    await actors.start("a");
    await actors.send("a", { type: "GO" });
    await sleep(2000);
    const stop = new AbortController();
    const working = actors.work({ signal: stop.signal });
    await sleep(300);
    const abortedAt = clock.now();
    stop.abort();
    await working;
    stopMs = clock.now() - abortedAt;
  });
  expect(stopMs).toBeLessThan(200);
});

test("the steps before the one that stops a promise are not tried again after each of them", async () => {
  const { store, sleep, run } = await virtualStore(4);
  const [row, charge] = [vi.fn<() => object>(() => ({})), vi.fn<() => Promise<void>>(async () => undefined)];
  const rows = machineOf({ ...reporting(60).config, initial: "over", states: { over } });
  const busy = {
    invoke: [{ src: "rows", onDone: "lapsed" }, { src: "charge" }],
    on: { ROW: { actions: assign(row) } },
  };
  const machine = machineOf(
    { initial: "busy", states: { busy, lapsed: {} } },
    { actors: { rows, charge: fromPromise(charge) } },
  );
  const actors = durable(machine, { store });
  let outcome;
  await run(async () => {
    await actors.start("a");
    void actors.work({ signal: new AbortController().signal });
    await sleep(5000);
    outcome = (await actors.get("a")).value;
  });
  expect([outcome, charge.mock.calls.length]).toEqual(["lapsed", 0]);
  expect(row.mock.calls.length).toBeLessThan(8 * 60);
});

/** A root whose `parts` children end after 20 s. It counts them with `countPart`, and `config` adds to its chart. */
function batchOf(parts, countPart, config, actors) {
  const entry = Array.from({ length: parts }, (_, n) => spawnChild("part", { id: `k${n}` }));
  const on = { ...config.on, "xstate.done.actor.*": { actions: countPart } };
  return machineOf({ context: { n: 0 }, entry, ...config, on }, { actors: { part: waiting(20_000), ...actors } });
}

/** Sends GO at the start of an outage from 10 s to 30 s, and returns the actor 20 s after that. */
async function afterOutage(machine, options = {}) {
  const { store, sleep, run } = await virtualStore(4);
  const actors = durable(machine, { store });
  let snapshot;
  await run(async () => {
    const first = new AbortController();
    const working = durable(machine, { store }).work({ signal: first.signal });
    await actors.start("a");
    await sleep(10_000);
    first.abort();
    await working;
    await actors.send("a", { type: "GO" });
    await sleep(20_000);
    void actors.work({ signal: new AbortController().signal, ...options });
    await sleep(20_000);
    snapshot = await actors.get("a");
  });
  return snapshot;
}

test.each([
  [3, 3, "paid"],
  [100, 100, "paid"],
  [100, 101, "aborted"],
])("after %i overdue children, a deadline that wants %i leaves a charge %s", async (parts, wanted, outcome) => {
  const charge = vi.fn<() => Promise<void>>(async () => undefined);
  const invoke = { src: "audit", onDone: { guard: ({ context }) => context.n < wanted, target: ".aborted" } };
  const paying = { invoke: { src: "charge", onDone: "paid" }, after: { 21_000: "late" } };
  const states = { idle: { on: { GO: "paying" } }, paying, paid: {}, late: {}, aborted: {} };
  const actors = { audit: waiting(25_000), charge: fromPromise(charge) };
  const { value } = await afterOutage(batchOf(parts, count, { invoke, initial: "idle", states }, actors));
  expect([value, charge.mock.calls.length]).toEqual([outcome, outcome === "paid" ? 1 : 0]);
});

test("promises share a forecast in which other children end", async () => {
  const counted = vi.fn<(args) => object>(({ context }) => ({ n: context.n + 1 }));
  const on = { GO: { actions: Array.from({ length: 100 }, (_, n) => spawnChild("mail", { id: `p${n}` })) } };
  const machine = batchOf(40, assign(counted), { on }, { mail: fromPromise(async () => undefined) });
  expect((await afterOutage(machine, { concurrency: 4 })).context.n).toBe(140);
  // The workers draw their keys, so the number of repeated commits varies. A forecast for each promise would make 4,000 calls.
  const ofParts = counted.mock.calls.filter(([{ event }]) => event.actorId.startsWith("k"));
  expect(ofParts.length).toBeLessThan(10 * 40);
});

test.each([
  [0, 60],
  [1, 5],
])("a forecast of 60 steps of %i ms makes %i in one turn of the event loop", async (stepMs, most) => {
  const { store, clock, sleep, run } = await virtualStore(4);
  const defer = vi.spyOn(clock, "defer");
  const now = clock.now.bind(clock);
  const stepsByTurn = new Map();
  let spentMs = 0;
  vi.spyOn(clock, "now").mockImplementation(() => Math.round(now()) + spentMs);
  const row = assign(() => {
    const turn = `${defer.mock.calls.length} ${now()}`;
    stepsByTurn.set(turn, (stepsByTurn.get(turn) ?? 0) + 1);
    spentMs += stepMs;
    return {};
  });
  const config = { invoke: [{ src: "rows" }, { src: "mail" }], on: { ROW: { actions: row } } };
  const machine = machineOf(config, { actors: { rows: reporting(60), mail: fromPromise(async () => undefined) } });
  await run(async () => {
    await durable(machine, { store }).start("a");
    void durable(machine, { store }).work({ signal: new AbortController().signal });
    await sleep(5000);
  });
  expect(Math.max(...stepsByTurn.values())).toBe(most);
});
