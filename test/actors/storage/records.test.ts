/** A change is stored exactly once, with the keys that follow from it (A1, A2). */
import { beforeAll, describe, expect, it } from "vitest";
import type { ActorRecord } from "#actors/storage/actor-record";
import { forgetReceipts, keepReceipts, Receipt } from "#actors/storage/receipts";
import { type ActorStore, type Decide, ofJob, recordOf } from "#actors/storage/records";
import { QuorateError } from "#common/errors";
import { codeOf, storeOf, useTestCluster } from "#test/support/test-cluster";
import { action, failing, kindIn, promise, recordWith, stored, timer } from "../made-records.ts";
import { Call } from "#actors/storage/call";

const cluster = useTestCluster("actors");
let store: ActorStore;
beforeAll(async () => void (store = await storeOf(cluster(), "actors")));

const count: Decide = (record) => ({ record: { ...record!, steps: record!.steps + 1 } });
const writersFrom = (rev: number, length: number) => ({
  writers: Array.from({ length }, (_, n) => [`w${n}`, 1, rev + n] as const),
});

it.each<[string, boolean, Partial<ActorRecord> | null, string, number]>([
  ["is stored", true, null, "ok", 2],
  ["is stored, and another follows", true, {}, "ok", 2],
  ["is lost", false, null, "ok", 2],
  ["is lost, and another follows", false, {}, "ok", 2],
  ["is not among all writers", false, writersFrom(3, 63), "ok", 2],
  ["is not among the writers since", false, writersFrom(2, 64), "ok", 2],
  ["is older than the remembered writers", true, writersFrom(3, 64), "UNKNOWN_OUTCOME", 2],
  ["belongs to a former actor", false, { life: "other" }, "UNKNOWN_OUTCOME", 1],
])("a commit without an answer that %s is not applied twice", async (_, isStored, later, code, steps) => {
  let commits = 0;
  const atomic: ActorStore["atomic"] = () => {
    const real = store.atomic();
    const send = real.commit.bind(real);
    if (++commits === 2)
      real.commit = async () => {
        if (isStored) await send();
        if (later !== null) await store.put(records.keys.actor("a"), { ...(await records.read("a", call)), ...later });
        throw new QuorateError("UNKNOWN_OUTCOME", "no answer");
      };
    return real;
  };
  const { records, call, save } = kindIn({ ...store, atomic });
  await save({ a: recordWith() });
  expect([await codeOf(records.update("a", call, count)), (await records.read("a", call))?.steps]).toEqual([
    code,
    steps,
  ]);
});

it.each<[string, Decide]>([
  ["a change", count],
  ["no change", () => undefined],
  ["an error", () => Promise.reject(new Error("stale"))],
])("decides again after %s that rests on an outdated record", async (_, onOutdated) => {
  const { records, call, save } = kindIn(store);
  await save({ a: recordWith([], writersFrom(0, 64)) });
  const known = await records.fetch("a", call);
  await records.update("a", call, count);
  const after = await records.update(
    "a",
    call,
    (record) => (record?.steps === 1 ? onOutdated : count)(record, call),
    known,
  );
  expect([after?.steps, after?.writers.length]).toEqual([3, 64]);
});

it("writes the keys of a record's jobs, and deletes them and its history with it", async () => {
  const { records, call } = kindIn(store);
  const { keys } = records;
  const listed = async () => (await store.list({ prefix: keys.prefix }).toArray()).map(({ key }) => key);
  const jobs = [timer(3, { isUnknown: true }), stored(4), action(5), action(6), promise(7, failing(8))];
  const record = recordWith(jobs, { alert: "failed", terms: ["term"] });
  await records.update("a", call, () => ({
    record,
    history: { life: "L", step: 1, at: 0, event: null, value: "idle" },
  }));
  const wakes = [
    keys.wake("steps", 3, "a", 1),
    keys.wake("steps", 4, "a"),
    keys.inbox("a"),
    keys.wake("effects", 5, "a", 3),
    keys.wake("effects", 8, "a", 5),
  ];
  const others = [
    keys.actor("a"),
    keys.history("a", 1),
    keys.action("a", 3),
    keys.action("a", 4),
    keys.alert("a"),
    keys.failing("a"),
    keys.term("term", "a"),
  ];
  expect(await listed()).toEqual([...wakes, ...others].toSorted());
  await records.update("a", call, () => ({ record: null }));
  expect(await listed()).toEqual([keys.dropList("a", "work")]);
});

it("shows only the last 100 steps of this life, in their order", async () => {
  const { records } = kindIn(store);
  const steps = [
    { life: "L", step: 150 },
    { life: "L", step: 50 },
    { life: "L", step: 51 },
    { life: "other", step: 99 },
  ];
  await Promise.all(steps.map((step, slot) => store.put(records.keys.history("a", slot), step)));
  expect((await records.history("a", recordWith())).map(({ step }) => step)).toEqual([51, 150]);
});

it("decides on a job only while the same actor has it", () => {
  const record = recordWith([timer(1), timer(2)]);
  const decide = ofJob("L", record.jobs[1]!, () => ({ record: null }));
  const found = [record, { ...record, life: "other" }, recordWith([timer(1)]), undefined];
  expect(found.map((one) => decide(one, kindIn(store).call) !== undefined)).toEqual([true, false, false, false]);
});

it.each([
  [{ format: 5 }, "ok"],
  [{ format: 6 }, "ACTOR_MISMATCH"],
  [{ format: undefined }, "CORRUPT"],
  [{ jobs: 1 }, "CORRUPT"],
])("reads a record with %j: %s", async (rest, code) => {
  expect(await codeOf(() => recordOf({ key: "{a}", value: { ...recordWith(), ...rest } } as never))).toBe(code);
});

describe("a receipt", () => {
  const dayMs = 86_400_000;
  const successor = () => recordWith([], { life: "next" });

  it.each<[Partial<ActorRecord>, boolean]>([
    [{}, true],
    [{ status: "error" }, false],
    [{ src: ["kid"] }, false],
    [{ at: 0 }, false],
  ])("of a finished actor with %j counts for its successor, for a day: %s", async (rest, isInherited) => {
    const { records, call, clock } = kindIn(store);
    const record = recordWith([], { status: "done", at: clock.wall(), ...rest });
    const receipt = new Receipt(records, "a", "once", { type: "PAY" });
    expect([await receipt.exists(record, call), await keepReceipts(records, "a", record, call)]).toEqual([
      false,
      undefined,
    ]);
    await records.update("a", call, () => ({ record, also: receipt.writer(record) }));
    expect([
      await receipt.exists(record, call),
      await receipt.exists(undefined, call),
      receipt.suppress(successor()),
    ]).toEqual([true, true, undefined]);
    await records.update("a", call, async () => ({
      record: null,
      also: await keepReceipts(records, "a", record, call),
    }));
    expect([await receipt.exists(successor(), call), receipt.suppress(successor()) !== undefined]).toEqual([
      isInherited,
      isInherited,
    ]);
    await clock.advance(dayMs);
    expect(await receipt.exists(successor(), kindIn(store).call)).toBe(false);
  });

  it("of release 0.3 counts for an actor of that release, and for its successor until the id starts afresh", async () => {
    const { records, call, clock } = kindIn(store);
    const old = recordWith([], { status: "done", at: clock.wall(), rev: 3 });
    const exists = (record: ActorRecord) => new Receipt(records, "a", "once", { type: "PAY" }).exists(record, call);
    await store.put(records.keys.receipt("a", "once"), null);
    expect([await exists(old), await exists(successor())]).toEqual([true, false]);
    await records.update("a", call, async () => ({ record: null, also: await keepReceipts(records, "a", old, call) }));
    expect(await exists(successor())).toBe(true);
    await forgetReceipts(records, "a", call);
    expect(await exists(successor())).toBe(false);
  });
});

/** A store whose commits get no answer, and that cannot settle them. */
function silentKind(code: QuorateError["code"]) {
  const counts = { commits: 0, settles: 0 };
  const fail = (name: keyof typeof counts, error: QuorateError["code"]) =>
    Promise.reject(new QuorateError(++counts[name] > 50 ? "CLOSED" : error, "no answer"));
  const atomic = () => Object.assign(store.atomic(), { commit: () => fail("commits", "UNKNOWN_OUTCOME") });
  const { records, clock } = kindIn({
    ...store,
    atomic,
    get: async () => undefined,
    settle: () => fail("settles", code),
  });
  return { clock, counts, start: (call: Call) => codeOf(records.update("a", call, () => ({ record: recordWith() }))) };
}

it.each([
  ["UNAVAILABLE", { timeoutMs: 100 }, 5, "UNKNOWN_OUTCOME"],
  ["UNAVAILABLE", {}, 1, "UNKNOWN_OUTCOME"],
  ["FORBIDDEN", { timeoutMs: 100 }, 1, "UNKNOWN_OUTCOME"],
  ["CANCELLED", {}, 1, "CANCELLED"],
] as const)(
  "after %s, a call with %j asks %i times for the outcome of its commit",
  async (code, options, settles, outcome) => {
    const { clock, counts, start } = silentKind(code);
    const ended = start(new Call(clock, options));
    await clock.advance(100);
    expect([counts, await ended]).toEqual([{ commits: 1, settles }, outcome]);
  },
);

it("begins no second commit of an actor while the first is in doubt, even out of turn", async () => {
  const { clock, counts, start } = silentKind("UNAVAILABLE");
  const ends = [start(new Call(clock, { timeoutMs: 100 })), start(new Call(clock, { timeoutMs: 50 }).outOfTurn())];
  await clock.advance(100);
  expect([counts.commits, await Promise.all(ends)]).toEqual([1, ["UNKNOWN_OUTCOME", "PRECONDITION_FAILED"]]);
});
