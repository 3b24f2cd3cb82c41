/** Short cases of the invariants in docs/internals/ACTORS.md, for `npm test`. steps.test.ts has the long ones. */
import { beforeAll, expect, it, vi } from "vitest";
import { enqueueActions, log, raise } from "xstate";
import { checkMachine } from "#actors/step/logic";
import { historyLength, maxJobs } from "#actors/storage/actor-record";
import type { ActorStore } from "#actors/storage/records";
import { codeOf, storeOf, useTestCluster } from "#test/support/test-cluster";
import { kindIn, recordWith, runtimeIn } from "./made-records.ts";
import { deferred, machineOf } from "./support.ts";

const cluster = useTestCluster("actors");
let store: ActorStore;
beforeAll(async () => void (store = await storeOf(cluster(), "actors")));

const ping = { type: "PING" };

it("a step that is computed again after a conflict logs once (A1)", async () => {
  const atomic = vi.fn<ActorStore["atomic"]>(() => store.atomic());
  const machine = machineOf({ on: { PING: { actions: log("pong") } } });
  const { runtime, call, said } = runtimeIn({ ...store, atomic }, machine);
  await runtime.start("a", undefined, call);
  await store.put("taken", true);
  atomic.mockClear().mockImplementationOnce(() => store.atomic().check("taken", undefined));
  await runtime.send("a", ping, {}, call);
  expect(atomic).toHaveBeenCalledTimes(2);
  expect(said).toEqual(["pong"]);
});

const mail = (): void => undefined;

it.each([
  { entry: mail },
  { exit: ["named", mail] },
  { on: { PING: { actions: mail } } },
  { after: { 5: { actions: mail } } },
  { always: { guard: () => false, actions: mail } },
  { initial: { target: "inner", actions: mail }, states: { inner: {} } },
])("a machine or a child with an inline action is refused: %j (A6)", (idle) => {
  const machine = machineOf({ initial: "idle", states: { idle } });
  for (const one of [machine, machineOf({}, { actors: { machine } })])
    expect(() => checkMachine(one)).toThrow('"m.idle" has an inline action');
});

it("a step that enqueues an inline action stores nothing, and a function with a name in setup is a job (A6)", async () => {
  const inline = enqueueActions(({ enqueue }) => enqueue(() => undefined));
  const machine = machineOf({ entry: mail, on: { PING: { actions: inline } } }, { actions: { mail } });
  checkMachine(machine);
  const { runtime, call, read } = runtimeIn(store, machine);
  await runtime.start("a", undefined, call);
  await expect(runtime.send("a", ping, {}, call)).rejects.toThrow("name it in setup({ actions })");
  expect(await read()).toMatchObject({ steps: 1, jobs: [{ kind: "action", name: "mail" }] });
});

it("a call waits for a slow earlier call of its process for the same actor (A2)", async () => {
  const { records, call, save } = kindIn(store);
  const slow = deferred();
  const order: string[] = [];
  const calls = [
    records.update("a", call, () => slow.promise.then(() => void order.push("first"))),
    records.update("a", call, () => void order.push("second")),
  ];
  // The change of another actor takes more requests than the second call would need.
  await save({ b: recordWith() });
  slow.resolve();
  await Promise.all(calls);
  expect(order).toEqual(["first", "second"]);
});

it("a step that would pass the limit of jobs stores nothing (A10)", async () => {
  const later = raise(ping, { delay: 1000 });
  const machine = machineOf({ entry: Array.from({ length: maxJobs }, () => later), on: { PING: { actions: later } } });
  const { runtime, call, read } = runtimeIn(store, machine);
  await runtime.start("a", undefined, call);
  expect(await codeOf(runtime.send("a", ping, {}, call))).toBe("INVALID_ARGUMENT");
  expect((await read()).jobs).toHaveLength(maxJobs);
});

it("the stored history stops growing at its limit (A10)", async () => {
  const { runtime, records, call } = runtimeIn(store, machineOf({}));
  await runtime.start("a", undefined, call);
  for (let step = 0; step < historyLength; step += 1) await runtime.send("a", ping, {}, call);
  expect(await store.list({ prefix: records.keys.history("a") }).toArray()).toHaveLength(historyLength);
});
