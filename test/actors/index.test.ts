// @module-tag keyspace
/** A11, and "Find actors" in docs/guides/ACTORS.md. */
import { expect, expectTypeOf, it, vi } from "vitest";
import { type AnyStateMachine, assign, createMachine } from "xstate";
import { durable, type DurableOptions } from "#api/actors";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import {
  all,
  day,
  ensemble,
  machineOf,
  operatorOf,
  outcomeOf,
  paying,
  type Process,
  processOf,
  started,
  until,
  untilIdle,
} from "./support.ts";

const cluster = useTestCluster(ensemble);
const machine = machineOf({
  context: ({ input = ["bob"] }) => ({ terms: input }),
  initial: "open",
  on: { SET: { actions: assign({ terms: ({ event }) => event["terms"] }) }, CLOSE: ".closed" },
  states: { open: { after: { [day]: "late" } }, late: {}, closed: { type: "final" } },
});
const index: DurableOptions["index"] = ({ context }) => context.terms;
const byState: DurableOptions["index"] = ({ value }) => [value];

type One = Process<AnyStateMachine>;
const idsOf = async ({ actors }: Pick<One, "actors">, term: string, more?: object): Promise<string[]> =>
  (await all(actors.list({ index: term, ...more }))).map(({ id }) => id);
const termKeys = async (one: One): Promise<string[]> => (await one.keys()).filter((key) => key.startsWith("index/"));

it("terms follow steps, deletion, expiry and the reuse of an id", async () => {
  const one = await processOf(cluster(), machine, { index, keepMs: day / 2 });
  const { actors } = one;
  for (const id of ["a", "b", "c", "d"]) await actors.start(id);
  await actors.send("a", { type: "SET", terms: ["eve", "eve"] });
  for (const id of ["c", "d"]) await actors.send(id, { type: "CLOSE" });
  expect([await idsOf(one, "bob"), await idsOf(one, "eve")]).toEqual([["b", "c", "d"], ["a"]]);
  expect(await idsOf(one, "bob", { state: "open" })).toEqual(["b"]);
  expect(await idsOf(one, "bob", { status: "done" })).toEqual(["c", "d"]);
  await actors.delete("b");
  await cluster().advance(day);
  expect(await idsOf(one, "bob")).toEqual([]);
  await actors.start("c", { input: [] });
  one.work();
  await until(async () => (await termKeys(one)).length === 1);
});

it("terms follow the steps of a worker, and children have none", async () => {
  const child = machineOf({ initial: "end", states: { end: { type: "final" } } });
  const one = await started(cluster(), paying(child), { index: byState });
  await untilIdle(one).then(one.work());
  expect([await idsOf(one, "paid"), (await termKeys(one)).length]).toEqual([["a"], 1]);
});

it("a term matches only as a whole, whatever its characters", async () => {
  const one = await processOf(cluster(), machine, { index });
  const terms = ["a", "a/", "a/{b}", "A", "\0", "\u00E9", "e\u0301", "__proto__"];
  for (const term of terms) await one.actors.start(term, { input: [term] });
  for (const term of terms) expect(await idsOf(one, term)).toEqual([term]);
});

it("a search reads only its hits, and leaves out an actor that has lost the term meanwhile", async () => {
  const { actors, store, name } = await processOf(cluster(), machine, { index });
  await Promise.all(Array.from({ length: 50 }, (_, n) => actors.start(String(n), { input: n < 40 ? ["bob"] : [] })));
  const get = vi.fn<typeof store.get>(async (key) => {
    if (key.endsWith("{7}")) await actors.send("7", { type: "SET", terms: [] });
    return store.get(key);
  });
  const reader = durable(machine, { store: { ...store, get }, name, index });
  // A search also reads the seal.
  expect([(await idsOf({ actors: reader }, "bob")).length, get.mock.calls.length]).toEqual([39, 41]);
});

it.each([[["bob"]], [[]]])("a process without the option reads an actor with %j, but makes no step", async (input) => {
  const one = await processOf(cluster(), machine, { index });
  await one.actors.start("a", { input });
  const before = await operatorOf(one).read();
  const other = await processOf(cluster(), machine, { name: one.name });
  expect(await codeOf(other.actors.send("a", { type: "SET", terms: ["eve"] }))).toBe("ACTOR_MISMATCH");
  expect(await other.actors.migrateAll()).toMatchObject({ migrated: 0, failed: [{ id: "a" }] });
  expect([(await other.actors.get("a"))?.value, (await idsOf(other, "bob")).length]).toEqual(["open", input.length]);
  expect([before.format, await operatorOf(one).read()]).toEqual([4, before]);
});

it.each([
  ["promise", 0, "paid"],
  ["timer", 2 * day, "late"],
])("a worker without the option reports a %s, and leaves it to the others", async (_, ms, state) => {
  const order = paying(() => 1);
  const one = await started(cluster(), order, { index: byState });
  const other = await processOf(cluster(), order, { name: one.name });
  await cluster().advance(ms);
  other.work();
  await until(() => other.errors.length > 0);
  expect(other.errors[0]).toMatchObject({ code: "ACTOR_MISMATCH", message: expect.stringContaining("option index") });
  expect((await operatorOf(one).read()).rev).toBe(1);
  one.work();
  expect([await outcomeOf(one), await idsOf(one, state)]).toEqual([state, ["a"]]);
});

it("migrateAll adds, changes and removes an index, also for finished actors", async () => {
  const old = await started(cluster(), machine);
  await old.actors.start("b").then(() => old.actors.send("b", { type: "CLOSE" }));
  const deploy = async (options: Partial<DurableOptions>) =>
    (await processOf(cluster(), machine, { name: old.name, ...options })).actors.migrateAll();
  expect(await codeOf(idsOf(old, "bob"))).toBe("INVALID_ARGUMENT");
  expect([await deploy({ index }), await idsOf(old, "bob")]).toEqual([{ migrated: 2, failed: [] }, ["a", "b"]]);
  expect((await deploy({ index })).migrated).toBe(0);

  await deploy({ index, version: 2, migrate: ({ value }) => ({ value, context: { terms: ["eve"] } }) });
  const next = await processOf(cluster(), machine, { name: old.name, version: 3 });
  expect([await idsOf(next, "bob"), await idsOf(next, "eve")]).toEqual([[], ["a", "b"]]);
  expect(await codeOf(idsOf(old, "eve"))).toBe("ACTOR_MISMATCH");
  expect((await next.actors.migrateAll()).failed).toHaveLength(1);

  await deploy({ index: () => [], version: 2 });
  await next.actors.migrateAll();
  expect(await termKeys(old)).toEqual([]);
});

it.each<[string, () => unknown, string]>([
  ["throws", () => JSON.parse("{"), "STEP_FAILED"],
  ["is async", () => Promise.reject(new Error("late")), "INVALID_ARGUMENT"],
  ["returns a string", () => "bob", "INVALID_ARGUMENT"],
  ["returns a missing term", () => [undefined], "INVALID_ARGUMENT"],
  ["returns half a surrogate pair", () => ["\uD800"], "INVALID_ARGUMENT"],
  ["returns an empty term", () => [""], "INVALID_ARGUMENT"],
])("an index that %s fails the step", async (_, bad, code) => {
  const { actors, keys } = await processOf(cluster(), machine, { index: bad as never });
  expect([await codeOf(actors.start("a")), await keys()]).toEqual([code, []]);
});

it("a bad option or term is refused at once", async () => {
  const { actors, store } = await processOf(cluster(), machine, { index });
  expect(() => durable(machine, { store, index: ["bob"] as never })).toThrow("index must be a function");
  for (const term of ["", 1, null, ["bob"]]) expect(() => actors.list({ index: term as never })).toThrow("a term");
});

it("the snapshot has the machine's type, and options without a machine still fit any", async () => {
  const typed = createMachine({ id: "typed", context: { owner: "bob" } });
  const shared: DurableOptions = { store: (await processOf(cluster(), typed)).store };
  const own: DurableOptions<typeof typed> = shared;
  expectTypeOf(own).toExtend<DurableOptions>();
  const actors = durable(typed, { ...shared, index: ({ context }) => [context.owner] });
  await actors.start("a");
  expectTypeOf((await durable(typed, { ...shared }).start("a")).context).toEqualTypeOf<{ owner: string }>();
  expect(await all(actors.list({ index: "bob" }))).toHaveLength(1);
});
