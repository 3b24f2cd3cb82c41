/** "Move a date" and "The time of a step" in docs/guides/ACTORS.md. */
import { readFileSync } from "node:fs";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { assign, createActor } from "xstate";
import { at, stepTime } from "#api/actors";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import { all, day, ensemble, machineOf, operatorOf, started } from "../support.ts";

const cluster = useTestCluster(ensemble);
const dueAt = Date.now() + 1000 * day;
type Args = { context: { dueAt: number }; event: { type: string }; now: number };
const ofContext = ({ context }: Args): number => context.dueAt;
const movable = { after: { due: "expired" }, on: { MOVE: { actions: assign({ dueAt: ({ event }) => event["to"] }) } } };
const documentOf = (date: (args: Args) => number, open: object = movable) =>
  machineOf(
    { id: "document", context: { dueAt }, initial: "open", states: { open, expired: {} } },
    { delays: { due: at(date) }, actors: { review: machineOf({}) } },
  );
const reportOf = (to: number | null): object => ({
  code: "CONFIG",
  message: expect.stringContaining(
    `"due" of the state "document.open" to ${to === null ? "no valid time" : new Date(to).toJSON()}`,
  ),
});

it("each move is reported once, and the timer keeps its deadline and its format", async () => {
  const one = await started(cluster(), documentOf(ofContext));
  for (const to of [dueAt, dueAt + day, dueAt + day, null, null, dueAt - day, dueAt])
    await one.actors.send("a", { type: "MOVE", to });
  expect(one.errors).toMatchObject([dueAt + day, null, dueAt - day].map(reportOf));
  expect(await operatorOf(one).read()).toMatchObject({ jobs: [{ due: dueAt }] });
});

it("a move is reported for a timer that an earlier release has stored", async () => {
  const one = await started(cluster(), documentOf(ofContext));
  const { records, call } = operatorOf(one);
  await records.update("a", call(), (record) => {
    for (const job of record!.jobs) if (job.kind === "timer") delete job.setAt;
    return { record: record! };
  });
  await one.actors.send("a", { type: "MOVE", to: 0 });
  expect(one.errors).toMatchObject([reportOf(0)]);
});

it("a move in the step that enters the state is reported", async () => {
  const open = { ...movable, initial: "inner", states: { inner: { entry: assign({ dueAt: 0 }) } } };
  expect((await started(cluster(), documentOf(ofContext, open))).errors).toMatchObject([reportOf(0)]);
});

it.each<[string, number, (args: Args) => number]>([
  ["now", 0, ({ now }) => now + 9 * day],
  ["stepTime", 0, () => stepTime() + 9 * day],
  ["the event", 0, ({ event }) => (event.type === "xstate.init" ? dueAt : Number.NaN)],
  ["chance", 0, () => dueAt + Math.random() * 1000 * day],
  ["now and the context", 1, ({ now, context }) => now + context.dueAt],
])("a date from %s has %i reports", async (_, reports, date) => {
  const { actors, errors } = await started(cluster(), documentOf(date));
  for (const to of [dueAt, dueAt + day]) {
    await cluster().advance(day);
    await actors.send("a", { type: "MOVE", to });
  }
  expect(errors).toHaveLength(reports);
});

it("the region of the guide moves its timer, and keeps the child", async () => {
  const guide = readFileSync(new URL("../../../docs/guides/ACTORS.md", import.meta.url), "utf8");
  const open = runInNewContext(`${/const open = [^`]+/.exec(guide)?.[0]} open`, { assign }) as object;
  const one = await started(cluster(), documentOf(ofContext, open));
  await one.actors.send("a", { type: "MOVE", to: dueAt + day });
  const { jobs, children } = await operatorOf(one).read();
  expect(jobs.filter(({ kind }) => kind === "timer")).toMatchObject([{ due: dueAt + day }]);
  expect([children, one.errors]).toMatchObject([[{ state: "running" }], []]);
});

it("stepTime is the time in the history, and outside of a step that of the system", async () => {
  const note = { actions: assign({ log: ({ context }) => [...context["log"], stepTime()] }) };
  const on = { NOTE: note, FAIL: { guard: () => JSON.parse("{") as boolean } };
  const machine = machineOf({ context: () => ({ log: [stepTime()] }), after: { [day]: note }, on });
  const { actors } = await started(cluster(), machine);
  await cluster().advance(3 * day);
  const { context } = await actors.send("a", { type: "NOTE" });
  expect(context.log).toEqual((await all(actors.history("a"))).map((step) => step.at.getTime()));
  expect(await codeOf(actors.send("a", { type: "FAIL" }))).toBe("STEP_FAILED");
  const times = [Date.now(), createActor(machine).getSnapshot().context.log[0] as number, Date.now()];
  expect(times).toEqual(times.toSorted((a, b) => a - b));
});
