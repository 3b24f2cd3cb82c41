/** Before a timer fires, the older jobs of its family are done, oldest first (A3, A5). */
import { beforeAll, expect, it } from "vitest";
import { FamilyOrder } from "#actors/family/family-order";
import { Relatives } from "#actors/family/relatives";
import { removeJob } from "#actors/storage/actor-record";
import type { ActorStore } from "#actors/storage/records";
import { type Input, timeOf } from "#actors/storage/schedule";
import { QuorateError } from "#common/errors";
import { storeOf, useTestCluster } from "#test/support/test-cluster";
import { childOf, failing, kindIn, message, recordWith, stored, timer } from "../made-records.ts";

const cluster = useTestCluster("actors");
let store: ActorStore;
beforeAll(async () => void (store = await storeOf(cluster(), "actors")));

const kidWith = (jobs: object[] = [], rest = {}) => recordWith(jobs, { src: ["kid"], ...rest });

it.each([
  [
    "older jobs in the order of their times",
    [message(30, "a"), timer(10)],
    [stored(20)],
    ["timer 10", "event 20", "message 30"],
  ],
  ["a message before a timer of the same time", [timer(10), message(10, "a")], [], ["message 10", "timer 10"]],
  [
    "of its own time only a message",
    [timer(50), message(50, "a")],
    [stored(50), message(51, "a")],
    ["message 50 first"],
  ],
  [
    "the messages for one receiver in their order",
    [message(20, "a"), message(10, "a")],
    [],
    ["message 20", "message 10"],
  ],
  [
    "no endless exchange",
    [message(10, "a", "event", { depth: 1000 })],
    [message(20, "a", "event", { depth: 999 })],
    ["message 20"],
  ],
  ["one try of a failing job, if that is due", [stored(10, failing(2e12))], [stored(20, failing(0))], ["event 20"]],
  ["one try of a damaged job", [stored(13)], [stored(20)], ["event 13", "event 20"]],
])("a timer at 50 waits for %s", async (_, first, second, expected) => {
  const { records, call, save } = kindIn(store);
  const record = recordWith([timer(50)], { children: [childOf(1), childOf(2, { state: "stopping" })] });
  await save({ a: record, "a/L.1": kidWith(first), "a/L.2": kidWith(second) });
  const done: string[] = [];
  const order = new FamilyOrder(records, async ({ address, record: own, job }, _call, isFirst) => {
    expect(done.push(`${job.kind} ${timeOf(job)}${isFirst ? " first" : ""}`)).toBeLessThan(9);
    if (job.due === 13) throw new QuorateError("CORRUPT", "damaged");
    const changed = structuredClone(own);
    if (job.failure === undefined) removeJob(changed, job);
    await save({ [address]: changed });
  });
  const detour = () => order.before({ address: "a", record }, record.jobs[0] as Input, call);
  await Promise.all([detour(), detour()].map(async (one) => one?.first(async () => undefined)));
  expect([done, detour()]).toEqual([expected, undefined]);
});

it("only the timers and events of an actor with a family wait", () => {
  const { records, call } = kindIn(store);
  const order = new FamilyOrder(records, async () => undefined);
  const children = [childOf(1, { state: "ended" }), childOf(2, { isMachine: false })];
  const actors = [kidWith([timer(1)]), kidWith([stored(1)]), recordWith([timer(1)], { children })];
  expect(
    actors.map((record) => order.before({ address: "a", record }, record.jobs[0] as Input, call) !== undefined),
  ).toEqual([true, true, false]);
});

it.each([
  [31, ["a", "a/L.1", "a/L.2", "a/L.3"]],
  [32, ["a", "a/L.1", "a/L.3"]],
])("of a family with %i children, the first reads %j, and notices each change", async (length, members) => {
  const { records, call, save } = kindIn(store);
  const root = recordWith([], { children: Array.from({ length }, (_, n) => childOf(n + 1)) });
  await save({
    a: root,
    "a/L.1": kidWith(),
    "a/L.2": kidWith(),
    "a/L.3": kidWith([stored(1)]),
    "a/L.4": kidWith([], { life: "other" }),
  });
  await store.put(records.keys.actor("a/L.5"), "damaged");
  const relatives = new Relatives(records, "a/L.1", "L", call);
  expect([await relatives.readAll(), await relatives.readAll(), [...relatives.members.keys()]]).toEqual([
    false,
    true,
    members,
  ]);
  await save({ a: { ...root, children: root.children.with(2, childOf(3, { heard: 1 })) } });
  expect(await relatives.readAll()).toBe(false);
  await records.update("a/L.3", call, () => ({ record: null }));
  await relatives.read(["a/L.3"]);
  expect(relatives.members.has("a/L.3")).toBe(false);
  await save({ a: { ...root, children: [] } });
  await relatives.readAll();
  expect(relatives.members.size).toBe(2);
});
