/** Rule 1 of docs/reference/ACTOR_RULES.md: a promise follows the steps of its family from before its worker's session. */
import { expect, it, onTestFinished, vi } from "vitest";
import {
  type AnyStateMachine,
  assign,
  forwardTo,
  fromPromise,
  sendParent,
  sendTo,
  spawnChild,
  stopChild,
} from "xstate";
import { unknownTimerSeq } from "#actors/storage/keys";
import { at, durable } from "#api/actors";
import { useTestCluster } from "#test/support/test-cluster";
import {
  day,
  deferred,
  ensemble,
  machineOf,
  operatorOf,
  outcomeOf,
  processOf,
  started,
  until,
  untilIdle,
} from "../support.ts";

const cluster = useTestCluster(ensemble);
const over = { type: "final" };
const hold = machineOf({ initial: "held", states: { held: { after: { [day]: "over" } }, over } });

function through(child: unknown): AnyStateMachine {
  const states = { on: { invoke: { src: "child", onDone: "over" } }, over };
  return machineOf({ initial: "on", states }, { actors: { child } });
}

function bookingOf(actors: { hold: unknown; charge: unknown }): AnyStateMachine {
  const invoke = [
    { src: "hold", onDone: "lapsed" },
    { src: "charge", onDone: "booked" },
  ];
  return machineOf({ initial: "busy", states: { busy: { invoke }, lapsed: {}, booked: {} } }, { actors });
}

it.each([
  ["child", 2, "ensemble"],
  ["child", 0, "ensemble"],
  ["grandchild", 2, "ensemble"],
  ["sibling", 2, "ensemble"],
  ["grandchild", 2, "keyspace"],
])("a charge obeys the deadline of a %s after an outage of %i days on the %s", async (owner, days, where) => {
  const call = vi.fn<() => Promise<void>>(async () => undefined);
  const charge = owner === "sibling" ? through(fromPromise(call)) : fromPromise(call);
  const machine = bookingOf({ hold: owner === "grandchild" ? through(hold) : hold, charge });
  const { client, name, store } = await processOf(cluster(), machine);
  if (where === "keyspace") await client.admin.ensureKeyspace("seats", { shards: 2, replicas: 1 });
  const actors = durable(machine, { name, store: where === "keyspace" ? client.keyspace("seats") : store });
  await actors.start("a");
  await actors.send("a", { type: "NOTE" });
  await cluster().advance(days * day);
  const stop = new AbortController();
  const working = actors.work({ signal: stop.signal });
  onTestFinished(() => (stop.abort(), working));
  expect([await outcomeOf({ actors }), call.mock.calls.length]).toEqual(days > 0 ? ["lapsed", 0] : ["booked", 1]);
});

it("a promise begins after all if the step that would stop it cannot be stored", async () => {
  const call = vi.fn<() => Promise<void>>(async () => undefined);
  const { config, implementations } = bookingOf({ hold, charge: fromPromise(call) });
  const states = { ...config.states, lapsed: { entry: assign({ note: () => "x".repeat(2 ** 23) }) } };
  const one = await started(cluster(), machineOf({ ...config, states }, implementations));
  await one.actors.send("a", { type: "NOTE" });
  await cluster().advance(2 * day);
  one.work();
  expect([await outcomeOf(one), call.mock.calls.length]).toEqual(["booked", 1]);
});

it("the promises that wait for one family leave slots to others, and their successors begin afterwards", async () => {
  const [isHeld, released] = [deferred(), deferred()];
  const begun: string[] = [];
  const mail = fromPromise(async ({ input }) => void begun.push(input as string));
  const mails = Array.from({ length: 5 }, () => ({ src: "mail", input: "family" }));
  const states = { idle: {}, mailing: { invoke: [{ src: "opener" }, ...mails] }, open: { invoke: mails } };
  const on = {
    FAN: ".mailing",
    OPEN: ".open",
    ONE: { actions: spawnChild("mail", { input: "other" }) },
  };
  const actors = { opener: machineOf({ entry: sendParent({ type: "OPEN" }) }), mail };
  const one = await started(cluster(), machineOf({ initial: "idle", states, on }, { actors }));
  await one.actors.send("a", { type: "FAN" });
  one.intercept = async (commit, keys) => {
    if (keys.some((key) => key.includes("/child/"))) await (isHeld.resolve(), released.promise);
    return commit();
  };
  one.work({ concurrency: 1 });
  await isHeld.promise;
  await one.actors.start("b");
  await one.actors.send("b", { type: "ONE" });
  await until(() => begun.includes("other"));
  const early = [...begun];
  released.resolve();
  await until(() => begun.length === 6);
  expect(early).toEqual(["other"]);
});

it("a worker without a backlog looks for it once, also beside a timer that its machine lacks", async () => {
  const machine = bookingOf({ hold, charge: fromPromise(async () => undefined) });
  const former = await started(
    cluster(),
    machineOf({ ...machine.config, initial: "lapsed", after: { [day]: {} } }, machine.implementations),
  );
  const { store, name } = former;
  await cluster().advance(2 * day);
  const list = vi.fn<typeof store.list>(store.list);
  const actors = durable(machine, { name, store: { ...store, list } as typeof store, onError: () => undefined });
  await actors.send("a", { type: "NOTE" });
  expect((await former.keys()).filter((key) => key.startsWith("steps/"))).toEqual([
    expect.stringMatching(`/${unknownTimerSeq}$`),
  ]);
  const stop = new AbortController();
  const working = actors.work({ signal: stop.signal });
  onTestFinished(() => (stop.abort(), working));
  const { keys } = operatorOf(former).records;
  const listsFrom = (start: string): number =>
    list.mock.calls.filter(([range]) => Object(range).start === start).length;
  await until(() => listsFrom(keys.startOf("effects")) > 0);
  await cluster().advance(1000);
  list.mockClear();
  for (const id of ["b", "c", "d"]) {
    await actors.start(id);
    await actors.waitFor(id, ({ value }) => value === "booked");
  }
  expect(listsFrom(keys.dueAt("steps", 0))).toBe(1);
});

it.each([
  ["starts", (id: string) => spawnChild("kid", { id: `new ${id}` })],
  ["events", (id: string) => forwardTo(id)],
  ["stops", (id: string) => stopChild(id)],
])("a promise does not spend its timeout behind a fan-out of %s", async (_, actionFor) => {
  const call = vi.fn<() => Promise<void>>(async () => undefined);
  const ids = ["x", "y", "z"];
  const answer = sendParent({ type: "HI" });
  const actors = { kid: machineOf({ entry: answer, on: { GO: { actions: answer } } }), mail: fromPromise(call) };
  const entry = ids.map((id) => spawnChild("kid", { id }));
  const on = { GO: { actions: [...ids.map((id) => actionFor(id)), spawnChild("mail")] } };
  const one = await started(cluster(), machineOf({ entry, on }, { actors }));
  await untilIdle(one).then(one.work());
  await one.actors.send("a", { type: "GO" });
  const released = deferred();
  one.intercept = async (commit, keys) => {
    if (keys.some((key) => key.includes("/child/"))) await released.promise;
    return commit();
  };
  one.work();
  await until(() => call.mock.calls.length > 0).finally(() => released.resolve());
  await untilIdle(one);
  expect(call).toHaveBeenCalledOnce();
});

it("a promise does not spend its timeout behind an exchange of messages", async () => {
  const released = deferred();
  const call = vi.fn<() => Promise<void>>(async () => undefined);
  const next = sendParent({ type: "NEXT" });
  const actors = { kid: machineOf({ entry: next, on: { ITEM: { actions: next } } }), mail: fromPromise(call) };
  let items = 0;
  const hand = [assign(({ context }) => ({ items: (items = context.items + 1) })), sendTo("kid", { type: "ITEM" })];
  const on = { NEXT: { guard: ({ context }: { context: { items: number } }) => context.items < 12, actions: hand } };
  const entry = [spawnChild("kid", { id: "kid" }), spawnChild("mail")];
  const one = await started(cluster(), machineOf({ context: { items: 0 }, entry, on }, { actors }));
  // The exchange cannot end before the promise has begun.
  one.intercept = async (commit, keys) => {
    if (items > 8 && keys.some((key) => key.includes("/child/"))) await released.promise;
    return commit();
  };
  one.work();
  await until(() => call.mock.calls.length > 0).finally(() => released.resolve());
  await untilIdle(one);
  expect([call.mock.calls.length, items]).toEqual([1, 12]);
});

const counted = assign(({ context }) => ({ items: context.items + 1 }));
const rows = Array.from({ length: 60 }, () => sendParent({ type: "ROW" }));

it.each([
  [
    "a new child for each item",
    {
      initial: "busy",
      states: {
        busy: {
          invoke: {
            src: "kid",
            onDone: { guard: ({ context }) => context.items < 60, target: "busy", reenter: true, actions: counted },
          },
        },
      },
    },
    { initial: "over", states: { over } },
  ],
  [
    "many messages of one step",
    { invoke: { src: "kid" }, on: { ROW: { actions: counted } }, after: { [day]: {} } },
    { entry: rows },
  ],
])("a promise does not spend its timeout behind %s", async (_, config, kid) => {
  const released = deferred();
  const call = vi.fn<() => Promise<void>>(async () => undefined);
  const actors = { kid: machineOf(kid), mail: fromPromise(call) };
  const one = await started(
    cluster(),
    machineOf({ context: { items: 0 }, entry: spawnChild("mail"), ...config }, { actors }),
  );
  // The family cannot finish its work before the promise has begun.
  let commits = 0;
  one.intercept = async (commit, keys) => {
    if (keys.some((key) => key.includes("/child/")) && (commits += 1) > 50) await released.promise;
    return commit();
  };
  one.work();
  await until(() => call.mock.calls.length > 0).finally(() => released.resolve());
  await untilIdle(one);
  expect([call.mock.calls.length, (await one.actors.get("a"))?.context.items]).toEqual([1, 60]);
});

it.each(["is overdue behind a fan-out", "has not started"])("a charge obeys a child that %s", async (how) => {
  const call = vi.fn<() => Promise<void>>(async () => undefined);
  const states = { held: { after: { end: "over" } }, over };
  const dated = machineOf({ initial: "held", states }, { delays: { end: at(() => 0) } });
  const isStarted = how !== "has not started";
  const { config, implementations } = bookingOf({
    hold: isStarted ? hold : dated,
    charge: through(fromPromise(call)),
  });
  const on = { FAN: { actions: [spawnChild("kid", { id: "x" }), spawnChild("kid", { id: "y" })] } };
  const actors = { ...implementations.actors, kid: machineOf({}) };
  const one = await started(cluster(), machineOf({ ...config, on }, { actors }));
  if (isStarted) await one.actors.send("a", { type: "FAN" });
  await cluster().advance(2 * day);
  one.work();
  expect([await outcomeOf(one), call.mock.calls.length]).toEqual(["lapsed", 0]);
});

it.each(["parent", "sibling"])(
  "a promise of their %s does not spend its timeout behind overdue children",
  async (who) => {
    const call = vi.fn<() => Promise<void>>(async () => undefined);
    const mailing = { invoke: { src: "mail" }, after: { [10 * day]: "idle" } };
    const mail = fromPromise(call);
    const states = { idle: { after: { [day]: "late" }, on: { GO: "mailing" } }, mailing, late: {} };
    const kid = machineOf({ initial: "idle", states }, { actors: { mail } });
    const entry = ["x", "y", "z"].map((id) => spawnChild("kid", { id }));
    const on = { GO: who === "parent" ? ".mailing" : { actions: forwardTo("z") } };
    const config = { entry, on, initial: "idle", states: { idle: {}, mailing } };
    const one = await started(cluster(), machineOf(config, { actors: { kid, mail } }));
    for (const type of ["GO", "NOTE"]) await one.actors.send("a", { type });
    const [overdue] = (await one.keys()).filter((key) => key.startsWith("child/"));
    await cluster().advance(2 * day);
    const released = deferred();
    one.intercept = async (commit, keys) => {
      if (keys.some((key) => key.endsWith(overdue!))) await released.promise;
      return commit();
    };
    one.work();
    await until(() => call.mock.calls.length > 0).finally(() => released.resolve());
    expect(call).toHaveBeenCalledOnce();
  },
);

it.each(["holds", "bookings"])("a charge obeys its deadline in a fan-out of %s", async (what) => {
  const call = vi.fn<() => Promise<void>>(async () => undefined);
  const twice = (child: unknown): AnyStateMachine => {
    const invoke = ["x", "y"].map((id) => ({ id, src: "child", onDone: "over" }));
    return machineOf({ initial: "on", states: { on: { invoke }, over } }, { actors: { child } });
  };
  const charge = fromPromise(call);
  const machine = what === "holds" ? bookingOf({ hold: twice(hold), charge }) : twice(bookingOf({ hold, charge }));
  const one = await started(cluster(), machine);
  await one.actors.send("a", { type: "NOTE" });
  await cluster().advance(2 * day);
  one.work();
  await untilIdle(one);
  expect(call).not.toHaveBeenCalled();
});
