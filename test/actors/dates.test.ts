/** "Dates" in docs/guides/ACTORS.md. */
import fc from "fast-check";
import { expect, it, onTestFinished, vi } from "vitest";
import { type AnyActorRef, createActor, enqueueActions, raise, sendTo, SimulatedClock, waitFor } from "xstate";
import { at, stepTime } from "#api/actors";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import { day, ensemble, machineOf, operatorOf, processOf, started } from "./support.ts";

const cluster = useTestCluster(ensemble);
const endsAt = Date.now() + 1000 * day;
const trial = (end: unknown, free: object = { after: { end: "billed" } }) =>
  machineOf({ initial: "free", states: { free, billed: {} } }, { delays: { end } });

it.each([undefined, { entry: raise({ type: "END" }, { delay: "end" }) }])("a timer stores its date", async (free) => {
  await cluster().advance(day);
  const one = await started(
    cluster(),
    trial(
      at(() => new Date(endsAt)),
      free,
    ),
  );
  expect((await operatorOf(one).read()).jobs).toMatchObject([{ due: endsAt }]);
});

it("now is the time of the step, and in createActor the delay is an ordinary one", async () => {
  await cluster().advance(day);
  const machine = trial(at(({ now }) => now + day));
  const record = await operatorOf(await started(cluster(), machine)).read();
  expect(record.jobs).toMatchObject([{ due: Math.ceil(record.at + day) }]);
  const clock = new SimulatedClock();
  const plain = createActor(machine, { clock }).start();
  expect([day - 1, 1].map((ms) => (clock.increment(ms), plain.getSnapshot().value))).toEqual(["free", "billed"]);
});

it("createActor warns of a date that setTimeout cannot wait for, unless it has another clock", async () => {
  const warn = vi.spyOn(process, "emitWarning");
  onTestFinished(() => warn.mockRestore());
  const ofAt = (): unknown[] => warn.mock.calls.filter(([text]) => String(text).includes("at()"));
  const machine = trial(at(({ now }) => now + 2 ** 31));
  createActor(machine, { clock: new SimulatedClock() }).start();
  await started(cluster(), machine);
  expect(ofAt()).toEqual([]);
  for (const plain of [createActor(machine), createActor(machine)])
    await waitFor(plain.start(), ({ value }) => value === "billed");
  expect(ofAt()).toEqual([[expect.stringContaining("24.8 days"), "QuorateWarning"]]);
});

it.each([
  ["a past date", at(() => 0), "billed"],
  ["a negative delay", () => -5, "billed"],
  ["an infinite delay", () => Infinity, "free"],
])("%s is no error", async (_, delay, state) => {
  const { actors } = await started(cluster(), trial(delay));
  await cluster().advance(1);
  expect((await actors.send("a", { type: "LOOK" })).value).toBe(state);
});

it.each([at(() => new Date("soon")), at(() => null as never), at(() => "2030-01-01" as never), () => Number.NaN])(
  "an invalid date fails its step, and a migration: %#",
  async (delay) => {
    const { name } = await started(cluster(), trial(1, {}));
    const { actors } = await processOf(cluster(), trial(delay), { name });
    expect([await codeOf(actors.start("b")), await actors.get("b")]).toEqual(["STEP_FAILED", undefined]);
    expect(await actors.migrateAll()).toMatchObject({ migrated: 0, failed: [{ id: "a" }] });
  },
);

it("an invalid delay of a state that the same step leaves does no harm", async () => {
  const { actors } = await started(
    cluster(),
    trial(() => Number.NaN, { after: { end: "billed" }, always: "billed" }),
  );
  expect((await actors.get("a"))?.value).toBe("billed");
});

it.each([{}, { after: { [30 * day]: "billed" } }])("a sleeping actor in %j gets a deployed date", async (before) => {
  const { name } = await started(cluster(), trial(1, before));
  await cluster().advance(day);
  const next = await processOf(cluster(), trial(at(() => endsAt)), { name });
  expect([await next.actors.migrateAll(), next.errors]).toEqual([{ migrated: 1, failed: [] }, []]);
  expect((await operatorOf(next).read()).jobs).toMatchObject([{ due: endsAt }]);
});

it("an added delay function counts from its call, however long ago the last step was", async () => {
  const law = fc.asyncProperty(fc.integer({ min: 0, max: 29 }), async (days) => {
    const first = await started(cluster(), trial(1, {}));
    const { clock } = operatorOf(first).records;
    const paidUntil = clock.wall() + 30 * day;
    await cluster().advance(days * day);
    const next = await processOf(
      cluster(),
      trial(() => paidUntil - stepTime()),
      { name: first.name },
    );
    expect([await next.actors.migrateAll(), next.errors]).toEqual([{ migrated: 1, failed: [] }, []]);
    expect((await operatorOf(next).read()).jobs[0]?.due).toBeGreaterThanOrEqual(paidUntil);
  });
  await fc.assert(law, { numRuns: 4, seed: 1 });
});

const end = { type: "END" };
const self = (args: { self: AnyActorRef }): AnyActorRef => args.self;
const waits: Record<string, (delay: never) => object> = {
  after: () => ({ after: { end: "billed" } }),
  "a raise with a name": () => ({ entry: raise(end, { delay: "end" }) }),
  "a raise with a function": (delay) => ({ entry: raise(end, { delay }) }),
  "a sendTo": (delay) => ({ entry: sendTo(self, end, { delay }) }),
  "an enqueued raise": (delay) => ({ entry: enqueueActions(({ enqueue }) => enqueue.raise(end, { delay })) }),
};

it.each(Object.entries(waits))("%s whose delay is no number fails its step", async (_, wait) => {
  let value: unknown;
  const delay = (): unknown => value;
  const machine = trial(delay, { ...wait(delay as never), on: { END: "billed" } });
  const { actors } = await processOf(cluster(), machine);
  const values = fc.oneof(fc.constantFrom(undefined, null, "1000"), fc.date(), fc.bigInt(), fc.boolean());
  const law = fc.asyncProperty(values, async (drawn) => {
    value = drawn;
    await expect(actors.start("a")).rejects.toMatchObject({
      code: "STEP_FAILED",
      message: expect.stringContaining("return 0"),
    });
    expect(createActor(machine).start().getSnapshot().value).toBe("billed");
  });
  await fc.assert(law, { numRuns: 10, seed: 1, examples: [[undefined]] });
  value = day;
  expect((await actors.start("a")).value).toBe("free");
});

it("a delay that is not implemented fails its step, unless no transition takes its event", async () => {
  const { actors } = await processOf(cluster(), trial(undefined));
  await expect(actors.start("a")).rejects.toThrow('the delay "end" has no number');
  const guarded = { after: { end: { guard: () => false, target: "billed" } } };
  for (const [free, state] of [
    [guarded, "free"],
    [{ after: { end: "free" }, always: "billed" }, "billed"],
  ] as const)
    expect((await (await started(cluster(), trial(undefined, free))).actors.get("a"))?.value).toBe(state);
});
