/** Rule A9 of docs/internals/ACTORS.md: stored actors and changed machines. */
import { describe, expect, it } from "vitest";
import { type AnyStateMachine, assign, createMachine, fromPromise, setup } from "xstate";
import type { Migrate } from "#api/actors";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import { all, day, deferred, ensemble, processOf, until, untilIdle } from "./support.ts";

const cluster = useTestCluster(ensemble);

/** The machine waits in the state `name`, which `state` can extend. */
function order(name: string, state: object = {}, implementations: object = {}): AnyStateMachine {
  const waiting = { after: { [3 * day]: "expired" }, on: { PAY: "paid", TOUCH: {} }, ...state };
  const states = { [name]: waiting, paid: {}, expired: {} };
  // The field is no part of the initial context, so that a migration may replace it.
  const entry = assign({ total: 3 });
  return setup(implementations).createMachine({ id: "order", context: {}, entry, initial: name, states } as never);
}

const migrate: Migrate = ({ value, context }) => ({
  value: value === "waiting" ? "unpaid" : value,
  context: { cents: (context as { total: number }).total * 100 },
});
const second = { version: 2, migrate };

describe("A9: an actor that does not fit", () => {
  it.each([
    ["a renamed state", order("unpaid"), {}],
    ["a state that has substates now", order("waiting", { initial: "a", states: { a: {} } }), {}],
    ["a state that is final now", order("waiting", { type: "final" }), {}],
    ["a migrate that misses the state", order("open"), second],
    ["a migrate that throws", order("unpaid"), { version: 2, migrate: () => JSON.parse("{") as never }],
    ["a migrate that returns nothing", order("unpaid"), { version: 2, migrate: () => undefined as never }],
  ])("is not changed by %s, and its calls name the state", async (_, machine, options) => {
    const old = await processOf(cluster(), order("waiting"));
    await old.actors.start("a");
    const read = () => old.store.get(`actors/${old.name}/actor/{a}`);
    const before = await read();
    const { actors } = await processOf(cluster(), machine, { name: old.name, ...options });
    const refusal = { code: "ACTOR_MISMATCH", message: expect.stringContaining('"a" in the state "waiting"') };
    for (const call of [
      () => actors.get("a"),
      () => actors.start("a"),
      () => actors.send("a", { type: "PAY" }),
      () => all(actors.list()),
    ])
      await expect(call()).rejects.toMatchObject(refusal);
    expect(await read()).toEqual(before);
  });

  it("keeps its timer as a failing job, until migrate mends it", async () => {
    const old = await processOf(cluster(), order("waiting"));
    await old.actors.start("a");
    const careless = await processOf(cluster(), order("unpaid"), { name: old.name });
    const stop = careless.work();
    await cluster().advance(3 * day);
    await stop();
    expect([careless.errors[0], (await old.actors.get("a"))?.value]).toMatchObject([
      { code: "ACTOR_MISMATCH" },
      "waiting",
    ]);
    const mended = await processOf(cluster(), order("unpaid"), { name: old.name, ...second });
    mended.work();
    expect((await mended.actors.waitFor("a", ({ value }) => value === "expired")).context).toEqual({ cents: 300 });
  });
});

describe("A9: a rolling deployment", () => {
  it("loses no actor and no timer, and the old processes leave newer actors alone", async () => {
    const old = await processOf(cluster(), order("waiting"));
    const stopOld = old.work();
    for (const id of ["asleep", "touched", "paid"]) await old.actors.start(id);
    await cluster().advance(day);
    const next = await processOf(cluster(), order("unpaid"), { name: old.name, ...second });
    await next.actors.start("new");
    expect((await all(next.actors.list({ state: "unpaid" }))).map(({ id }) => id)).toEqual([
      "asleep",
      "new",
      "paid",
      "touched",
    ]);
    await next.actors.send("touched", { type: "TOUCH" });
    await old.actors.send("paid", { type: "PAY" });
    await old.actors.start("late");
    expect(await codeOf(old.actors.send("touched", { type: "PAY" }))).toBe("ACTOR_MISMATCH");
    const states = async () =>
      Object.fromEntries((await all(next.actors.list())).map(({ id, snapshot }) => [id, snapshot.value]));

    await cluster().advance(2 * day);
    expect(await states()).toEqual({
      asleep: "expired",
      touched: "unpaid",
      paid: "paid",
      new: "unpaid",
      late: "unpaid",
    });
    next.work();
    await cluster().advance(0);
    expect(await states()).toEqual({
      asleep: "expired",
      touched: "expired",
      paid: "paid",
      new: "unpaid",
      late: "unpaid",
    });
    await stopOld();
    await cluster().advance(day);
    expect(await states()).toEqual({
      asleep: "expired",
      touched: "expired",
      paid: "paid",
      new: "expired",
      late: "expired",
    });
    for (const { snapshot } of await all(next.actors.list({ state: "paid" })))
      expect(snapshot.context).toEqual({ cents: 300 });
    expect([old.errors, next.errors]).toEqual([[], []]);
  });

  it.each([
    ["a changed delay keeps the stored deadline", order("waiting", { after: { [9 * day]: "expired" } }), {}, 3],
    ["a new state and delay count from the last step", order("unpaid", { after: { [5 * day]: "expired" } }), second, 5],
  ])("%s", async (_, machine, options, days) => {
    const old = await processOf(cluster(), order("waiting"));
    await old.actors.start("a");
    const { actors, work } = await processOf(cluster(), machine, { name: old.name, ...options });
    work();
    await cluster().advance(days * day - 600_000);
    expect((await actors.get("a"))?.value).not.toBe("expired");
    await cluster().advance(600_000);
    expect((await actors.get("a"))?.value).toBe("expired");
  });

  it("a timer that has fired does not fire again in the renamed state", async () => {
    const nagging = { after: { [day]: {} } };
    const old = await processOf(cluster(), order("waiting", nagging));
    await old.actors.start("a");
    await cluster().advance(day);
    await old.actors.send("a", { type: "TOUCH" });
    const next = await processOf(cluster(), order("unpaid", nagging), { name: old.name, ...second });
    await next.actors.send("a", { type: "TOUCH" });
    expect((await next.keys()).filter((key) => key.startsWith("steps"))).toEqual([]);
  });

  it("a waiting promise and a waiting action go on in the renamed state, with the migrated context", async () => {
    const runs: unknown[] = [];
    const state = { entry: "mail", invoke: { src: fromPromise(async () => runs.push("charge")), onDone: "paid" } };
    const implementations = { actions: { mail: ({ context }: { context: unknown }) => runs.push(context) } };
    const old = await processOf(cluster(), order("waiting", state, implementations));
    await old.actors.start("a");
    const next = await processOf(cluster(), order("unpaid", state, implementations), { name: old.name, ...second });
    next.work();
    await untilIdle(next);
    expect([(await next.actors.get("a"))?.value, runs.length]).toEqual(["paid", 2]);
    expect(runs).toContainEqual({ cents: 300 });
  });

  it("a promise that an old worker runs while its actor is migrated does not run again", async () => {
    const result = deferred<number>();
    let runs = 0;
    const state = { invoke: { src: fromPromise(() => ((runs += 1), result.promise)), onDone: "paid" } };
    const old = await processOf(cluster(), order("waiting", state));
    old.work();
    await old.actors.start("a");
    await until(() => runs === 1);
    const next = await processOf(cluster(), order("unpaid", state), { name: old.name, ...second });
    await next.actors.send("a", { type: "TOUCH" });
    next.work();
    result.resolve(1);
    await next.actors.waitFor("a", ({ value }) => value === "paid");
    expect([runs, old.errors]).toEqual([1, []]);
  });

  it("a new version starts what the state invokes now, and stops what it invoked before", async () => {
    const actors = { before: fromPromise(() => expect.unreachable()), now: fromPromise(async () => 1) };
    const old = await processOf(cluster(), order("waiting", { invoke: { src: "before", id: "b" } }, { actors }));
    await old.actors.start("a");
    const machine = order("waiting", { invoke: { src: "now", onDone: "paid" } }, { actors });
    expect(await codeOf((await processOf(cluster(), machine, { name: old.name })).actors.get("a"))).toBe(
      "ACTOR_MISMATCH",
    );
    const next = await processOf(cluster(), machine, { name: old.name, version: 2 });
    next.work();
    await next.actors.waitFor("a", ({ value }) => value === "paid");
  });

  it("a child passes through migrate only if its state is gone", async () => {
    const parcel = (name: string) =>
      createMachine({ initial: name, states: { [name]: { after: { [day]: "end" } }, end: { type: "final" } } });
    const machine = (name: string) =>
      order(
        "waiting",
        { invoke: [{ src: "same" }, { src: "parcel", onDone: "paid" }] },
        { actors: { same: parcel("x"), parcel: parcel(name) } },
      );
    const old = await processOf(cluster(), machine("sent"));
    const stop = old.work();
    await old.actors.start("a");
    await untilIdle(old);
    await stop();
    const children = new Set<unknown>();
    const mend: Migrate = ({ value, context, child }) => (
      children.add(child),
      { value: child === undefined ? value : "underway", context }
    );
    const next = await processOf(cluster(), machine("underway"), { name: old.name, version: 2, migrate: mend });
    next.work();
    await cluster().advance(day);
    await until(async () => (await next.actors.get("a"))?.value === "paid");
    expect(children).toEqual(new Set([undefined, "parcel"]));
  });
});
