/** Stored jobs are done one by one, without a worker, so that each repetition and failure is exact. */
import { beforeAll, describe, expect, it, vi } from "vitest";
import { assign, fromPromise, spawnChild, stopChild } from "xstate";
import { checkActors } from "#actors/calls/check";
import { measureJobs } from "#actors/calls/metrics";
import type { JobOf } from "#actors/storage/actor-record";
import { claimOf, readWake } from "#actors/storage/keys";
import type { ActorStore } from "#actors/storage/records";
import type { Input } from "#actors/storage/schedule";
import { storeOf, useTestCluster } from "#test/support/test-cluster";
import { action, childOf, failing, message, promise, recordWith, runtimeIn, stored, timer } from "./made-records.ts";
import { machineOf, paying } from "./support.ts";

const cluster = useTestCluster("actors");
let store: ActorStore;
beforeAll(async () => void (store = await storeOf(cluster(), "actors")));

const kid = "a/L.1";
const on = {
  PING: { actions: assign(({ context }) => ({ pings: context["pings"] + 1 })) },
  BAD: { guard: () => expect.unreachable("bad event") },
};
const counting = machineOf({ on }, { actors: { kid: machineOf({ on }) } });
const actorWith = (jobs: object[] = [], rest = {}) => recordWith(jobs, { version: 1, context: { pings: 0 }, ...rest });
const childWith = (rest = {}) => ({ children: [childOf(1, { isInvoked: false, ...rest })] });
const bad = { event: { type: "BAD" } };

describe("a message from a child that is delivered twice (A7)", () => {
  const strangers = Array.from({ length: 32 }, (_, n) => [`a/L.${n + 2}`, 1]);

  it.each([
    ["is taken once", childWith(), {}, 1, ""],
    ["is taken once after the child's end", childWith({ state: "stopping" }), { isAfterEnd: true }, 1, ""],
    [
      "is taken once by a parent that has forgotten other senders",
      { heard: strangers, hasForgotten: true },
      { isAfterEnd: true },
      1,
      "",
    ],
    ["is not taken from a forgotten child", {}, {}, 0, ""],
    [
      "is dropped if the child was replaced",
      childWith({ state: "stopping", isReplaced: true }),
      {},
      0,
      "has taken its id",
    ],
    [
      "is dropped if a successor runs",
      { children: [childOf(1, { state: "stopping" }), childOf(2, { isInvoked: false })] },
      {},
      0,
      "has taken its id",
    ],
    [
      "is taken if the child has started its successor",
      { children: [childOf(1, { state: "stopping" }), childOf(2, { isInvoked: false, startedBy: kid })] },
      {},
      1,
      "",
    ],
    ["is dropped by a finished parent", { ...childWith(), status: "done" }, {}, 0, "has finished"],
    ["is dropped if the parent's id was used again", { life: "other" }, {}, 0, "does not exist"],
    ["fails once if its step does", childWith(), { message: { type: "event", ...bad } }, 0, "bad event"],
  ])("%s", async (_, parent, sent, pings, report) => {
    const { runtime, call, save, read, said } = runtimeIn(store, counting);
    const sender = actorWith([message(1, "a", "event", sent)], { src: ["kid"] });
    await save({ a: actorWith([], parent), [kid]: sender });
    for (let round = 0; round < 2; round += 1)
      await runtime.messages.deliver(kid, "L", sender.jobs[0] as JobOf<"message">, call);
    const { context, heard } = await read();
    expect([context, heard, said]).toEqual([
      { pings },
      "isAfterEnd" in sent ? [[kid, 1]] : [],
      report === "" ? [] : [expect.stringContaining(report)],
    ]);
    expect((await read(kid)).jobs).toHaveLength(report === "bad event" ? 1 : 0);
  });

  it("is not taken again after its sender was forgotten", async () => {
    const { runtime, call, save, read } = runtimeIn(store, counting);
    await save({ a: actorWith([], { hasForgotten: true }), [kid]: actorWith() });
    await runtime.messages.deliver(
      kid,
      "L",
      actorWith([message(1, "a", "event", { isAfterEnd: true })]).jobs[0] as JobOf<"message">,
      call,
    );
    expect((await read()).context).toEqual({ pings: 0 });
  });
});

it.each([
  [{}, [1, undefined]],
  [failing(2e12), [1, 1]],
])("an event behind a bad timer with %j leaves the failure counts %j", async (rest, counts) => {
  const { runtime, records, call, save, read } = runtimeIn(store, counting);
  const record = actorWith([timer(1, { ...bad, ...rest }), stored(2)]);
  await save({ a: record });
  await runtime.attempt("a", "L", record.jobs[1] as Input, (decide) => records.update("a", call, decide));
  const { jobs } = await read();
  expect([jobs.map(({ failure }) => failure?.count), jobs.some((job) => "isSetAside" in job)]).toEqual([counts, false]);
});

it.each([
  [[], false],
  [[message(1, kid, "start")], true],
])("an expired child whose parent has the jobs %j is kept: %s", async (jobs, isKept) => {
  const { runtime, records, save, read } = runtimeIn(store, counting);
  await save({ a: actorWith(jobs), [kid]: actorWith([], { src: ["kid"], status: "done", expiresAt: 5 }) });
  await runtime.serve(readWake(records.keys.wake("steps", 5, kid)), 5);
  expect((await read(kid))?.expiresAt).toBe(isKept ? runtime.now + 120_000 : undefined);
});

it("an expiry spares an actor that has taken the id since the expired record was read", async () => {
  const { runtime, records, save, read } = runtimeIn(store, counting);
  await save({ a: actorWith([], { status: "done", expiresAt: 5 }) });
  const fetch = records.fetch.bind(records);
  vi.spyOn(records, "fetch").mockImplementationOnce(async (...args) => {
    const expired = await fetch(...args);
    await save({ a: actorWith([], { life: "next" }) });
    return expired;
  });
  await runtime.serve(readWake(records.keys.wake("steps", 5, "a")), 5);
  expect((await read())?.life).toBe("next");
});

it("a new child marks only the stopped one with its id as replaced", async () => {
  const spawn = (id: string) => spawnChild("kid", { id });
  const PING = { actions: [stopChild("old"), stopChild("other"), spawn("old")] };
  const machine = machineOf(
    { entry: [spawn("old"), spawn("other")], on: { PING } },
    { actors: { kid: machineOf({}) } },
  );
  const { runtime, call, read } = runtimeIn(store, machine);
  await runtime.start("a", undefined, call);
  const step = runtime.open("a", await read());
  const { children } = runtime.apply(step, { ...stored(runtime.now), seq: 99 } as Input).record;
  expect(children.map(({ id, state, isReplaced }) => [id, state, isReplaced])).toEqual([
    ["old", "stopping", true],
    ["other", "stopping", undefined],
    ["old", "running", undefined],
  ]);
});

it("a wake key is deleted only if its actor does not account for it", async () => {
  const { runtime, records, call, save } = runtimeIn(store, counting);
  const [own, stray] = [records.keys.wake("steps", 9, "a"), records.keys.wake("steps", 5, "a")];
  await Promise.all([save({ a: actorWith([timer(9)]) }), store.put(stray, null)]);
  await runtime.serve(readWake(stray), 5);
  await runtime.dropStray(readWake(own), call);
  expect([await store.get(stray), (await store.get(own))?.key]).toEqual([undefined, own]);
});

it("the metrics count the unclaimed jobs that are due, or that have no deadline", async () => {
  const {
    runtime: { now },
    records,
    call,
    save,
  } = runtimeIn(store, counting);
  const effects = [
    promise(now - 90),
    promise(now - 40),
    promise(now + 1),
    promise(now + 2),
    action(0, failing(now + 1)),
  ];
  await save({ a: actorWith([timer(now), timer(1, { isUnknown: true }), ...effects]), b: actorWith([timer(now + 1)]) });
  await store.put(claimOf(records.keys.wake("effects", now - 90, "a", 3)), "worker");
  expect(await measureJobs(records, call)).toEqual({ due: 4, oldestDueMs: 40, failing: 1 });
});

it.each([
  ["an inline promise", fromPromise(vi.fn()), 1],
  ["an inline machine", machineOf({}), 0],
  ["a named promise", "charge", 0],
])("the check of an actor that waits for %s has doubts only about text", async (_, src, count) => {
  const { runtime, records, call } = runtimeIn(
    store,
    paying(() => 1, { src }),
  );
  await runtime.start("a", undefined, call);
  expect((await checkActors(records, runtime.code).next()).value.doubts).toHaveLength(count);
});
