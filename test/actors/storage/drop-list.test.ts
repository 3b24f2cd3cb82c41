// @module-tag slow
/** "Drops" in docs/guides/ACTORS.md: what is listed, and for how long. */
import { expect, it } from "vitest";
import { type AnyActorRef, enqueueActions, sendParent, sendTo } from "xstate";
import { Runtime } from "#actors/runtime";
import type { Room } from "#actors/storage/drop-list";
import type { Drop } from "#actors/storage/drops";
import { currentEffect } from "#api/actors";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import {
  all,
  day,
  deferred,
  ensemble,
  gauge,
  machineOf,
  operatorOf,
  paying,
  processOf,
  started,
  until,
  untilIdle,
} from "../support.ts";

const cluster = useTestCluster(ensemble);
const ending = { initial: "open", states: { open: { on: { END: "closed", TAKEN: {} } }, closed: { type: "final" } } };

it("an ignored event from outside is listed until it is acknowledged or too old, also after its actor", async () => {
  const one = await started(cluster(), machineOf(ending), { keepMs: 0, keepDropsMs: 3 * day });
  for (const type of ["PAID", "TAKEN", "REFUNDED"]) await operatorOf(one).post({ type, cents: 5n });
  for (const type of ["UNKNOWN", "END"]) await one.actors.send("a", { type });
  one.work();
  await cluster().advance(2 * day);
  const drops = await all(one.actors.drops());
  const common = {
    id: expect.any(String),
    actor: "a",
    at: expect.any(Date),
    kind: "event",
    reason: expect.stringContaining('"open"'),
  };
  expect(drops).toEqual(["PAID", "REFUNDED"].map((name) => ({ ...common, name, value: { type: name, cents: 5n } })));
  await Promise.all([1, 2].map(() => one.actors.acknowledgeDrop(drops[0]!.id)));
  expect([await one.actors.get("a"), await all(one.actors.drops())]).toEqual([undefined, [drops[1]]]);
  await cluster().advance(day);
  expect(await all(one.actors.drops())).toEqual([]);
  expect(await codeOf(one.actors.acknowledgeDrop("a"))).toBe("INVALID_ARGUMENT");
  expect(await codeOf(processOf(cluster(), machineOf({}), { keepDropsMs: -1 }))).toBe("INVALID_ARGUMENT");
});

it("by default, lost work and its overflow are listed and counted until they are acknowledged", async () => {
  const one = await started(cluster(), machineOf(ending), { keepMs: 0 });
  const { records, call } = operatorOf(one);
  const add = async (drop: Drop, room: Room): Promise<unknown> => {
    const commit = one.store.atomic();
    await records.drops.add(commit, { address: "a", drops: [drop], keepMs: undefined, room }, call());
    return commit.commit();
  };
  for (const room of ["values", "count"] as const) {
    await add({ kind: "result", name: "charge", reason: "late" }, room);
    await add({ kind: "event", name: "PING", reason: "ignored", list: "ignored" }, room);
  }
  expect(await gauge(one.actors, "dropped")).toBe(4);
  await one.actors.delete("a");
  await cluster().advance(400 * day);
  const drops = await all(one.actors.drops());
  expect(drops.map(({ kind, name }) => `${kind} ${name}`)).toEqual(["result quorate.overflow", "result charge"]);
  expect(await gauge(one.actors, "dropped")).toBe(2);
  for (const { id } of drops) await one.actors.acknowledgeDrop(id);
  expect([await gauge(one.actors, "dropped"), await one.keys()]).toEqual([0, []]);
});

it("the result of a child's promise is listed although its family was deleted", async () => {
  const began = deferred<string>();
  const answer = deferred<string>();
  const charge = (args: { self: object }) => (began.resolve(currentEffect(args)!.id), answer.promise);
  const one = await started(cluster(), paying(paying(charge)));
  one.work();
  const effect = await began.promise;
  await one.actors.delete("a");
  answer.resolve("receipt");
  const listed = await until(async () => (await all(one.actors.drops())).find(({ kind }) => kind === "result"));
  expect(listed).toMatchObject({ actor: "a", effect, value: "receipt" });
});

it("a list that does not fit beside a large context overflows, and fails no step", async () => {
  const one = await started(cluster(), machineOf({ context: { text: "x".repeat(440_000) } }));
  for (let n = 0; n < 8; n += 1) {
    await operatorOf(one).post({ type: "PAID", text: "y".repeat(15_000) });
    await one.actors.send("a", { type: "LOOK" });
  }
  const drops = await all(one.actors.drops());
  expect([drops.reduce((sum, { count = 1 }) => sum + count, 0), (await operatorOf(one).read()).jobs]).toEqual([8, []]);
});

const again = { target: "paying", reenter: true };

it.each([
  { inputs: ["CANCEL"], state: "cancelled", reasons: ["no transition"] },
  { inputs: ["CHANGE"], state: "paying", reasons: ["another child"] },
  { inputs: ["CHANGE", "WAIT"], state: "waiting", reasons: ["another child"] },
  { inputs: ["WAIT"], state: "paid", reasons: [] },
  { inputs: [], own: ["CHANGE"], state: "paid", reasons: [] },
])(
  "a child's late event after $inputs and its own $own leads to $state",
  async ({ inputs, own = [], state, reasons }) => {
    const child = machineOf({ on: { GO: { actions: [...own, "PAID"].map((type) => sendParent({ type })) } } });
    const on = {
      GO: { actions: sendTo("child", { type: "GO" }) },
      PAID: "paid",
      CANCEL: "cancelled",
      WAIT: "waiting",
      CHANGE: again,
    };
    const states = {
      paying: { invoke: { id: "child", src: "child" }, on },
      waiting: { on: { PAID: "paid" } },
      paid: {},
      cancelled: {},
    };
    const machine = machineOf({ initial: "paying", states }, { actors: { child } });
    const one = await started(cluster(), machine);
    await one.actors.send("a", { type: "GO" });
    const { records, read, call } = operatorOf(one);
    const { messages } = new Runtime({ machine, version: 1, migrate: undefined, keepMs: day }, records, console);
    const { life, jobs } = await read();
    for (const job of jobs) if (job.kind === "message") await messages.deliver("a", life, job, call());
    // Only an event from a slow clock overtakes the messages of an earlier one.
    for (const type of inputs) await operatorOf(one, -day).post({ type });
    await untilIdle(one).then(one.work());
    expect([(await one.actors.get("a"))?.value, await all(one.actors.drops())]).toMatchObject([
      state,
      reasons.map((reason) => ({ name: "PAID", reason: expect.stringContaining(reason) })),
    ]);
  },
);

it("the action of a replaced child does not speak for the next one after the parent has forgotten it", async () => {
  const answer = deferred();
  const tell = ({ self }: { self: AnyActorRef }) => answer.promise.then(() => self["_parent"]?.send({ type: "PAID" }));
  const child = machineOf({ on: { GO: { actions: "tell" } } }, { actions: { tell } });
  const on = { GO: { actions: sendTo("child", { type: "GO" }) }, PAID: "paid", CHANGE: again };
  const states = { paying: { invoke: { id: "child", src: "child" }, on }, paid: {} };
  const one = await started(cluster(), machineOf({ initial: "paying", states }, { actors: { child } }));
  for (const type of ["GO", "CHANGE"]) await one.actors.send("a", { type });
  one.work();
  await until(async () => (await operatorOf(one).read()).children.length === 1);
  answer.resolve();
  await untilIdle(one);
  expect([(await one.actors.get("a"))?.value, await all(one.actors.drops())]).toMatchObject([
    "paying",
    [{ name: "PAID" }],
  ]);
});

it("an event that a retry leaves out is a drop only if it differs from the one before", async () => {
  const collect = (args: { self: AnyActorRef }): void => {
    const isFirst = currentEffect(args)?.attempt === 1;
    for (const n of isFirst ? [1, 2] : [1, 3, 4]) args.self.send({ type: "ITEM", n });
    if (isFirst) throw new Error("again");
  };
  const one = await started(cluster(), machineOf({ entry: "collect" }, { actions: { collect } }));
  await untilIdle(one).then(one.work());
  const items = (await all(one.actors.history("a"))).filter(({ event }) => event.type === "ITEM");
  expect(items).toMatchObject([1, 2, 4].map((n) => ({ event: { n } })));
  expect(await all(one.actors.drops())).toMatchObject([
    { value: { n: 3 }, reason: expect.stringContaining("differs") },
  ]);
});

it("a full actor gives up the actions that no worker has had, and counts them", async () => {
  const many = enqueueActions(({ enqueue, event }) => {
    for (let n = 0; n < event["count"]; n += 1) enqueue(event.type as never);
  });
  const config = { on: { "*": { actions: many } } };
  const worker = await processOf(cluster(), machineOf(config, { actions: { mail: () => undefined } }));
  await until(() => worker.store.get(operatorOf(worker).records.keys.chart)).then(worker.work());
  const { actors } = await started(cluster(), machineOf(config), { name: worker.name });
  const send = (type: string, count: number) => actors.send("a", { type, count });
  await Promise.all([send("mail", 400), send("beep", 400), send("beep", 300)]);
  const [first] = await all(actors.drops());
  expect(first).toMatchObject({ kind: "action", name: "beep", count: 400 });
  await send("mail", 400);
  expect(await all(actors.drops())).toMatchObject([{ count: 700 }]);
  await actors.acknowledgeDrop(first!.id);
  expect(await all(actors.drops())).toMatchObject([{ count: 300 }]);
  await expect(send("mail", 1)).rejects.toThrow("limit of 800");
});
