/** "Rates" in docs/guides/ACTORS.md. */
import { expect, it } from "vitest";
import { pacedLane } from "#actors/storage/keys";
import { type Grant, RateWindow } from "#actors/worker/rate";
import { currentEffect } from "#api/actors";
import { useTestCluster } from "#test/support/test-cluster";
import {
  day,
  deferred,
  ensemble,
  gauge,
  machineOf,
  operatorOf,
  outcomeOf,
  paying,
  processOf,
  started,
  until,
  untilIdle,
} from "../support.ts";

const cluster = useTestCluster(ensemble);
const daily = (limit: number) => ({ charge: { rate: { limit, perMs: day } } });

it.each([
  ["promise", daily(3)],
  ["promise", undefined],
  ["promise of a child", daily(3)],
  ["action that follows another", undefined],
])("two workers share the rate of a %s, whose sender has %j, and save no turns up", async (kind, effects) => {
  let today = 0;
  const calls: unknown[] = [];
  const charge = (args: object): void => void calls.push([today, currentEffect(args)?.attempt]);
  const machine = kind.startsWith("action")
    ? machineOf({ entry: ["first", "charge"] }, { actions: { first: () => undefined, charge } })
    : machineOf({ invoke: { src: kind === "promise" ? "charge" : "child" } }, { actors: logicOf(charge) });
  const sender = await processOf(cluster(), machine, { effects });
  for (let n = 0; n < 8; n += 1) await sender.actors.start(String(n));
  for (let n = 0; n < 2; n += 1) (await processOf(cluster(), machine, { name: sender.name, effects: daily(3) })).work();
  for (const count of [3, 6]) {
    await until(async () => calls.length >= count && (await gauge(sender.actors, "due_jobs")) <= 8 - count);
    await until(async () => (await sender.keys()).every((key) => !/^effects|!$/.test(key)));
    expect(await gauge(sender.actors, "failing")).toBe(0);
    today += 5;
    await cluster().advance(5 * day);
  }
  await untilIdle(sender);
  expect(calls).toEqual([0, 0, 0, 5, 5, 5, 10, 10].map((when) => [when, 1]));
});

function logicOf(charge: unknown): object {
  const { actors } = paying(charge).implementations;
  return { ...actors, child: machineOf({ invoke: { src: "charge" } }, { actors }) };
}

it("a retry needs a turn, holds no slot meanwhile, and can be skipped without one", async () => {
  let charges = 0;
  const mailed = deferred();
  const charge = (): Promise<never> => Promise.reject(new Error(`refusal ${(charges += 1)}`));
  const machine = paying(charge, { onError: { target: "failed", actions: "mail" } }, { mail: () => mailed.resolve() });
  const one = await started(cluster(), machine, {
    effects: { charge: { ...daily(1).charge, attempts: 9, delayMs: 0 } },
  });
  one.work({ concurrency: 1 });
  await until(() => one.errors.length > 0);
  await one.actors.start("b");
  await operatorOf(one).resolve("skip");
  await mailed.promise;
  expect([charges, (await operatorOf(one).read("b")).jobs.some((job) => "attempts" in job)]).toEqual([1, false]);
});

it("a worker without the rate runs the jobs that were stored under it, and the format falls again", async () => {
  const machine = paying(() => 1);
  const one = await started(cluster(), machine, { effects: daily(1) });
  (await processOf(cluster(), machine, { name: one.name })).work();
  expect(await outcomeOf(one)).toBe("paid");
});

it("reserved turns count until their worker gives them back, and many uses stay counted in a small key", async () => {
  const { records, call } = operatorOf(await processOf(cluster(), machineOf({})));
  const lane = pacedLane("charge");
  const open = () => new RateWindow(records, lane, { limit: 120, perMs: day });
  const holder = open();
  const other = open();
  await holder.reserve(5, call());
  for (let n = 0; n < 115; n += 1) ((await other.reserve(1, call())) as Grant).begun = 1;
  expect(await other.reserve(9, call())).toBeTypeOf("number");
  await holder.close(call());
  expect(await other.reserve(9, call())).toMatchObject({ count: 5 });
  expect((await records.store.get(records.keys.rate(lane)))?.value).toHaveLength(101);
});

it.each([
  [5 * day, 5, 1],
  [undefined, 2, 1],
  [Number.NaN, 2, 2],
  ["3", 2, 2],
])("retryAfterMs that returns %s gives a pause of %i days", async (result, days, reports) => {
  const charge = { attempts: 2, delayMs: 2 * day, retryAfterMs: () => result as number };
  const one = await started(
    cluster(),
    paying(() => JSON.parse("{")),
    { effects: { charge } },
  );
  await until(() => one.errors.length > 0).then(one.work());
  const job = (await operatorOf(one).read()).jobs.find(({ kind }) => kind === "promise")!;
  expect([Math.round((job.failure!.retryAt - job.due) / day), one.errors.length]).toEqual([days, reports]);
});

it.each([
  ...[50, null, { limit: 5 }, { limit: 0, perMs: 1 }, { limit: 1.5, perMs: 1 }, { limit: 1, per: 1 }].map((rate) => ({
    rate,
  })),
  { retryAfterMs: 5 },
  { retryAfterMs: async () => 5 },
])("the policy %j is refused", async (policy) => {
  await expect(processOf(cluster(), machineOf({}), { effects: { "*": policy as never } })).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
    message: expect.stringContaining(Object.keys(policy).join()),
  });
});
