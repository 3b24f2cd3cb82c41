/** "Timers after a change" in docs/reference/ACTOR_RULES.md, for a date that `migrate` moves. */
import { expect, it } from "vitest";
import { fromPromise } from "xstate";
import { checkActors } from "#actors/calls/check";
import { at, type Migrate } from "#api/actors";
import { useTestCluster } from "#test/support/test-cluster";
import { all, day, ensemble, machineOf, operatorOf, processOf, started, untilIdle } from "./support.ts";

const cluster = useTestCluster(ensemble);
const dueAt = Date.now() + 1000 * day;
const later = dueAt + day;
type Args = { context: { dueAt: number; end: number }; event: { to?: number }; now: number };
const ofDueAt = ({ context }: Args): number => context.dueAt;
const ofEnd = ({ context }: Args): number => context.end;

function ticketOf(date: (args: Args) => number, delay = "due") {
  const open = { after: { [delay]: "closed" }, invoke: { src: "mail" } };
  const implementations = { delays: { [delay]: at(date) }, actors: { mail: fromPromise(async () => 1) } };
  return machineOf({ context: { dueAt }, initial: "open", states: { open, closed: {} } }, implementations);
}

async function deploy(machine: ReturnType<typeof ticketOf>, change: object) {
  const { name } = await started(cluster(), ticketOf(ofDueAt));
  const migrate: Migrate = ({ value, context }) => ({ value, context: Object.assign(context as object, change) });
  const next = await processOf(cluster(), machine, { name, version: 2, migrate });
  const [checked] = await all(checkActors(operatorOf(next).records, { machine, version: 2, migrate }));
  return { ...next, doubts: checked?.doubts };
}

it.each(["migrateAll", "send", "a promise"])("a move is reported once if %s stores the migration", async (way) => {
  const next = await deploy(ticketOf(ofDueAt), { dueAt: later });
  await next.actors.get("a");
  if (way === "migrateAll") await next.actors.migrateAll();
  if (way === "a promise") await untilIdle(next).then(next.work());
  for (const type of ["NOTE", "NOTE"]) await next.actors.send("a", { type });
  expect(next.errors).toMatchObject([{ code: "CONFIG", message: expect.stringContaining(new Date(later).toJSON()) }]);
});

it.each([
  ["a renamed and moved field", 1, ticketOf(ofEnd), { end: later }, dueAt],
  ["an invalid date", 1, ticketOf(ofDueAt), { dueAt: null }, dueAt],
  ["a renamed field", 0, ticketOf(ofEnd), { end: dueAt }, dueAt],
  ["a date from the event", 0, ticketOf(({ event, context }) => event.to ?? context.end), { end: later }, dueAt],
  ["a renamed delay", 0, ticketOf(ofDueAt, "end"), { dueAt: later }, later],
])("%s has %i reports", async (_, reports, machine, change, due) => {
  const next = await deploy(machine, change);
  await next.actors.migrateAll();
  const timer = (await operatorOf(next).read()).jobs.find(({ kind }) => kind === "timer");
  expect([next.errors.length, next.doubts?.length, timer?.due]).toEqual([reports, reports, due]);
});
