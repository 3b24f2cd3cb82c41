/** `start` and `send` under a lock, and the starts that the gateway and the command line leave to a worker. */
import { expect, it } from "vitest";
import { assign } from "xstate";
import { checkActors } from "#actors/calls/check";
import { postStart } from "#actors/storage/operations";
import type { DurableOptions } from "#api/actors";
import { QuorateError } from "#common/errors";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import { all, day, ensemble, machineOf, operatorOf, processOf, started } from "../support.ts";

const cluster = useTestCluster(ensemble);
const machine = machineOf({
  context: ({ input = 0 }) => ({ sum: Number(input.toFixed()) }),
  initial: "open",
  on: { ADD: { actions: assign({ sum: ({ context }) => context["sum"] + 1 }) }, END: ".over" },
  states: { open: { after: { [day]: "late" } }, late: {}, over: { type: "final" } },
});
const index: DurableOptions["index"] = () => ["all"];

/** Returns a process for whose kind the start of "a" is stored. */
async function posted(input: unknown, options?: Partial<DurableOptions>) {
  const one = await processOf(cluster(), machine, options);
  const operator = operatorOf(one);
  const postIt = (given: unknown, id = "a") => postStart(operator.records, id, given, operator.call());
  expect(await postIt(input)).toBe(true);
  return { ...one, ...operator, postIt };
}

it("exactly one of several starts finds its actor new, also if its answer is lost", async () => {
  const one = await processOf(cluster(), machine);
  const other = await processOf(cluster(), machine, { name: one.name });
  one.intercept = other.intercept = async (send, keys) => {
    const result = await send();
    if (keys.some((key) => key.endsWith("actor/{a}"))) throw new QuorateError("UNKNOWN_OUTCOME", "lost");
    return result;
  };
  const snapshots = await Promise.all([one, other, one].map(({ actors }, input) => actors.start("a", { input })));
  const winner = snapshots.findIndex(({ isNew }) => isNew);
  expect(snapshots.map(({ isNew, context }) => [isNew, context.sum])).toEqual(
    [0, 1, 2].map((at) => [at === winner, winner]),
  );
  expect(Object.keys(snapshots[0]!)).not.toContain("isNew");
});

it("a lost guard stores neither a start, nor an event, nor its receipt, but an overdue timer", async () => {
  const { actors, store } = await processOf(cluster(), machine);
  const guard = await store.acquire("scheduler");
  await actors.start("a", { guard });
  await actors.send("a", { type: "ADD" }, { guard });
  await guard.release();
  await cluster().advance(day);
  const calls = [actors.start("b", { guard }), actors.send("a", { type: "ADD" }, { guard, once: "k" })];
  expect(await Promise.all(calls.map(codeOf))).toEqual(["LOCK_LOST", "LOCK_LOST"]);
  expect([await actors.get("b"), await actors.get("a")]).toMatchObject([
    undefined,
    { value: "late", context: { sum: 1 } },
  ]);
  expect((await actors.send("a", { type: "ADD" }, { once: "k" })).context.sum).toBe(2);
  expect(await codeOf(actors.start("c", { guard: undefined as never }))).toBe("INVALID_ARGUMENT");
});

it("a stored start has no snapshot until a worker makes it, before the events that were stored since", async () => {
  const { actors, post, postIt, read, records, work } = await posted(5, { index });
  await post({ type: "ADD" });
  const code = { machine, version: 1, migrate: undefined };
  expect({
    again: await postIt(9),
    got: await actors.get("a"),
    listed: [await actors.list().toArray(), await actors.list({ index: "all" }).toArray()],
    checked: await all(checkActors(records, code)),
    migrated: await actors.migrateAll(),
    format: (await read()).format,
  }).toEqual({ again: false, listed: [[], []], checked: [], migrated: { migrated: 0, failed: [] }, format: 5 });
  const waits = [
    actors.waitFor("a", ({ context }) => context.sum === 6),
    actors.watch("a")[Symbol.asyncIterator]().next(),
  ];
  work();
  expect(await Promise.all(waits)).toMatchObject([{ value: "open" }, { value: { value: "open" } }]);
  expect([(await read()).format, await actors.list({ index: "all" }).toArray()]).toMatchObject([4, [{ id: "a" }]]);
  expect((await all(actors.history("a"))).map(({ event }) => event.type)).toEqual(["xstate.init", "ADD"]);
});

it("a call makes a stored start itself, and seals the index of a new kind", async () => {
  const { actors, postIt, store, records } = await posted(5, { index });
  await postIt(7, "b");
  const [sent, again] = [await actors.send("a", { type: "ADD" }), await actors.start("b", { input: 1 })];
  expect([sent.context, again.context, again.isNew]).toEqual([{ sum: 6 }, { sum: 7 }, false]);
  expect((await store.get(records.keys.seal))?.value).toMatchObject({ isComplete: true });
});

it("a stored start that throws is failing, holds back later events, and can be skipped", async () => {
  const { actors, post, read, resolve, work, errors } = await posted("no number");
  await post({ type: "ADD" });
  const stop = work();
  await cluster().idle().then(stop);
  expect([errors[0], (await read()).jobs.map(({ failure }) => failure !== undefined)]).toMatchObject([
    { code: "STEP_FAILED" },
    [true, false],
  ]);
  expect(await codeOf(actors.send("a", { type: "ADD" }))).toBe("STEP_FAILED");
  expect([await resolve("skip"), (await all(actors.drops())).map(({ name }) => name)]).toEqual([
    1,
    ["xstate.init", "ADD"],
  ]);
  expect((await actors.start("a")).isNew).toBe(true);
});

it("code that searches would miss makes no stored start", async () => {
  const indexed = await started(cluster(), machine, { index });
  const { records, call } = operatorOf(indexed);
  await postStart(records, "b", 1, call());
  const { actors } = await processOf(cluster(), machine, { name: indexed.name });
  await expect(actors.send("b", { type: "ADD" })).rejects.toThrow("the option index");
  expect((await indexed.actors.send("b", { type: "ADD" })).context.sum).toBe(2);
});

it("a stored start takes the id of an actor that has expired", async () => {
  const { actors, postIt } = await posted(1, { keepMs: 0 });
  await actors.send("a", { type: "END" });
  await cluster().advance(1);
  expect([await postIt(3), (await actors.start("a")).context.sum]).toEqual([true, 3]);
  expect(await all(actors.history("a"))).toHaveLength(1);
});
