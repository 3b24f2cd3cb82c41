// @module-tag slow
/** The limits of durable actors in docs/reference/LIMITS.md. */
/* oxlint-disable vitest/no-standalone-expect -- `limit` defines a test. */
import { expect } from "vitest";
import { assign, createMachine, enqueueActions, sendParent, sendTo, spawnChild } from "xstate";
import { diagnose } from "#actors/storage/diagnosis";
import { type Drop, drop } from "#actors/storage/drops";
import { addJob, type Job, markFailing, newRecord } from "#actors/storage/actor-record";
import { compareSent, noteSent, printOf } from "#actors/worker/sent-events";
import { at, durable } from "#api/actors";
import {
  all,
  day,
  dropsOf,
  ensemble,
  machineOf,
  operatorOf,
  processOf,
  started,
  until,
  untilIdle,
} from "#test/actors/support";
import { useTestCluster } from "#test/support/test-cluster";
import { limit } from "./rows.ts";

const cluster = useTestCluster(ensemble);
const machine = createMachine({
  id: "m",
  context: { left: 0 },
  initial: "open",
  states: {
    open: {
      always: {
        guard: ({ context }) => context.left > 0,
        actions: assign({ left: ({ context }) => context.left - 1 }),
      },
      on: {
        COUNT: { actions: assign({ left: ({ event }) => event["n"] as number }) },
        WAIT: {
          actions: enqueueActions(({ enqueue, event }) => {
            for (let n = 0; n < event["n"]; n += 1) enqueue.raise({ type: "RING" }, { delay: day });
          }),
        },
        END: "closed",
      },
    },
    closed: { type: "final" },
  },
});

limit("id of an actor", async (probe) => {
  // Each of these characters takes three in a key.
  const { actors } = await processOf(cluster(), machine, { name: "{".repeat(probe.figure(1)) });
  const id = "/".repeat(probe.figure());
  await probe.at(actors.start(id).then(() => actors.send(id, { type: "WAIT", n: 1 }, { once: "k".repeat(256) })));
  await probe.past(actors.start(`${id}/`));
  await probe.past(processOf(cluster(), machine, { name: "n".repeat(probe.figure(1) + 1) }), probe.figure(1));
});

limit("pending jobs of an actor", async (probe) => {
  const { actors } = await processOf(cluster(), machine);
  await actors.start("a");
  await probe.at(actors.send("a", { type: "WAIT", n: probe.figure() }));
  await probe.past(actors.send("a", { type: "WAIT", n: 1 }));
  await probe.at(actors.send("a", { type: "END" }));
});

limit("terms of an actor", async (probe) => {
  const termsOf = (count: number, filler: string): string[] =>
    Array.from({ length: count }, (_, n) => String(n).padEnd(probe.figure(1), filler));
  let terms = termsOf(probe.figure(), "/");
  // The longest name and id leave the least room in a key.
  const { actors } = await processOf(cluster(), machine, { name: "}".repeat(64), index: () => terms });
  const id = "/".repeat(256);
  await probe.at(actors.start(id));
  terms = termsOf(probe.figure(), "%");
  await probe.at(actors.send(id, { type: "WAIT", n: 1 }));
  terms = termsOf(probe.figure() + 1, "/");
  await probe.past(actors.start("b"));
  terms = ["é".padEnd(probe.figure(1))];
  await probe.past(actors.start("b"), probe.figure(1));
});

limit("actors whose terms a process compares", async (probe) => {
  let other = "";
  const index = ({ context }: { context: { id: string } }): string[] => [context.id === other ? "new" : "old"];
  const kind = machineOf({ context: ({ input }: { input: string }) => ({ id: input }) });
  const { actors, store, name } = await processOf(cluster(), kind, { index });
  const ids = Array.from({ length: probe.figure() + 1 }, (_, n) => String(n).padStart(5, "0"));
  await Promise.all(ids.map((id) => actors.start(id, { input: id })));
  const search = (changed = ""): Promise<unknown> => {
    other = changed;
    return durable(kind, { store, name, index }).list({ index: "none" }).toArray();
  };
  await expect(search(ids.at(-2))).rejects.toMatchObject({ code: "ACTOR_MISMATCH" });
  await probe.at(search(ids.at(-1)));
});

limit("microsteps of a step", async (probe) => {
  const { actors } = await processOf(cluster(), machine);
  await actors.start("a");
  await probe.at(actors.send("a", { type: "COUNT", n: probe.figure() - 1 }));
  await probe.past(actors.send("a", { type: "COUNT", n: probe.figure() }));
});

/** Returns a process without a worker, whose actor waits a day for an answer of its child "0". */
async function asking(child: object): ReturnType<typeof started> {
  const entry = spawnChild("child", { id: "0" });
  const on = { ASK: { actions: sendTo("0", { type: "ASK" }) }, ANSWER: "answered" };
  const states = { open: { entry, on, after: { [day]: "late" } }, answered: {}, late: {} };
  const actors = { child: machineOf(child) };
  const one = await started(cluster(), machineOf({ initial: "open", states }, { actors }));
  await untilIdle(one).then(one.work());
  return one;
}
const answer = { actions: sendParent({ type: "ANSWER" }) };

limit("chain of messages", async (probe) => {
  const stateAfter = async (messages: number): Promise<unknown> => {
    const one = await asking({ on: { ASK: answer } });
    await one.actors.send("a", { type: "ASK" });
    const { records, call } = operatorOf(one);
    // The question and its answer are the last two messages of the chain.
    await records.update("a", call(), (record) => {
      for (const job of record!.jobs) if (job.kind === "message") job.depth = messages - 2;
      return { record: record! };
    });
    await cluster().advance(2 * day);
    return (await one.actors.send("a", { type: "LOOK" })).value;
  };
  await probe.at(async () => expect(await stateAfter(probe.figure())).toBe("answered"));
  expect(await stateAfter(probe.figure() + 1)).toBe("late");
});

limit("chain of timers", async (probe) => {
  const count = assign({ n: ({ context }) => context["n"] + 1 });
  const again = { after: { past: { target: "again", reenter: true, actions: count } }, on: { STOP: "stopped" } };
  const states = { asleep: { after: { [day]: "again" } }, again, stopped: {} };
  const config = { context: { n: 0 }, initial: "asleep", states };
  const one = await started(cluster(), machineOf(config, { delays: { past: at(() => 0) } }));
  await cluster().advance(2 * day);
  await operatorOf(one).post({ type: "STOP" });
  await cluster().advance(day);
  one.work();
  const { context } = await one.actors.waitFor("a", ({ value }) => value === "stopped");
  await probe.at(() => expect(context.n).toBe(probe.figure()));
});

limit("firings in a row", async (probe) => {
  const again = { after: { past: { target: "again", reenter: true } } };
  const one = await started(
    cluster(),
    machineOf({ initial: "again", states: { again } }, { delays: { past: at(() => 0) } }),
  );
  await until(() => one.errors.length > 0).then(one.work());
  await probe.at(async () => expect((await operatorOf(one).read()).steps).toBeGreaterThan(probe.figure()));
  await probe.past(Promise.reject(one.errors[0] as Error), `fired ${probe.figure()} times`);
});

limit("history of an actor", async (probe) => {
  const { actors, keys } = await processOf(cluster(), machine);
  await actors.start("a");
  const numbers = Array.from({ length: probe.figure() }, (_, n) => n);
  await probe.at(Promise.all(numbers.map((n) => actors.send("a", { type: "NOTE", n }))));
  expect((await all(actors.history("a"))).map(({ event }) => event)).toEqual(numbers.map((n) => ({ type: "NOTE", n })));
  expect(await keys()).toHaveLength(probe.figure() + 1);
  await actors.delete("a");
  expect(await keys()).toEqual([]);
});

limit("`concurrency` of a worker", async (probe) => {
  const { actors } = await processOf(cluster(), machine);
  await probe.at(actors.work({ signal: AbortSignal.abort(), concurrency: probe.figure() }));
  await probe.past(actors.work({ signal: AbortSignal.abort(), concurrency: probe.figure() + 1 }));
});

limit("`graceMs` of a worker", async (probe) => {
  const { actors } = await processOf(cluster(), machine);
  await probe.at(actors.work({ signal: AbortSignal.abort(), graceMs: probe.figure() }));
  await probe.past(actors.work({ signal: AbortSignal.abort(), graceMs: probe.figure() + 1 }));
});

limit("times of an effect's policy", async (probe) => {
  const withTimeout = (timeoutMs: number) => processOf(cluster(), machine, { effects: { "*": { timeoutMs } } });
  await probe.at(withTimeout(probe.figure()));
  await probe.past(withTimeout(probe.figure() + 1));
});

limit("failing stored events of an actor", async (probe) => {
  const open = { on: { BAD: { actions: assign(() => JSON.parse("{") as object) }, END: "closed" } };
  const one = await started(
    cluster(),
    machineOf({ context: {}, initial: "open", states: { open, closed: { type: "final" } } }),
  );
  const { post } = operatorOf(one);
  for (let n = 0; n <= probe.figure(); n += 1) await post({ type: "BAD", n });
  await probe.at(one.actors.send("a", { type: "GOOD" }));
  expect(await dropsOf(one.actors)).toMatchObject([{ value: { n: 0 } }]);
  await one.actors.send("a", { type: "END" });
  expect((await dropsOf(one.actors)).slice(probe.figure(1))).toMatchObject([
    { more: probe.figure() - probe.figure(1) },
  ]);
});

/** Returns an actor, and a function that records drops for it in one commit and resolves with all listed ones. */
async function dropping() {
  const one = await started(cluster(), machineOf({}));
  const { records, call } = operatorOf(one);
  const reported: string[] = [];
  records.onDropped = (_, { name }) => reported.push(name);
  const add = async (count: number, fields: Partial<Drop> = {}) => {
    await records.update("a", call(), (record) => {
      for (let n = 0; n < count; n += 1) drop(record!, { kind: "event", name: `E${n}`, reason: "", ...fields });
      return { record: record! };
    });
    return all(one.actors.drops());
  };
  return { actors: one.actors, add, reported };
}

limit("listed drops of an actor", async (probe) => {
  const { actors, add, reported } = await dropping();
  await add(probe.figure(1) + 1, { list: "ignored" });
  await add(probe.figure(2), { list: "counted" });
  await probe.at(add(probe.figure()));
  const full = await add(1);
  expect(full).toHaveLength(probe.figure() + probe.figure(1) + probe.figure(2));
  expect(full.filter(({ name }) => name === "quorate.overflow")).toMatchObject([{ count: 3 }]);
  expect(reported).toContain("quorate.overflow");
  await actors.acknowledgeDrop(full.at(-1)!.id);
  expect((await add(1, { name: "NEXT" })).at(-1)?.name).toBe("NEXT");
  const long = await (await dropping()).add(probe.figure(), { reason: "r".repeat(500) });
  expect(long.length).toBeLessThan(probe.figure(3) / 500);
});

limit("value of a listed drop", async (probe) => {
  const { add } = await dropping();
  const value = "x".repeat(probe.figure() - 16);
  await probe.at(add(probe.figure(1) / probe.figure(), { value }));
  const drops = await add(1, { value: "x".repeat(probe.figure() + 1) });
  expect(drops.slice(-2)).toMatchObject([{ value }, { value: "[not stored: it is too large]" }]);
});

limit("causes and stack of a failing job", async (probe) => {
  const record = newRecord("life", "a", []);
  let error = new Error("first");
  for (let n = 0; n <= probe.figure(); n += 1) error = new Error("m".repeat(probe.figure(1) + 1), { cause: error });
  for (let n = 0; n <= probe.figure(3); n += 1) addJob(record, 0, { kind: "event", event: {} });
  for (const job of record.jobs) {
    markFailing(job, "", 0);
    await probe.at(() => diagnose(record, job, error, "s".repeat(probe.figure(2) + 1)));
  }
  const causes = Array.from({ length: probe.figure() }, () => "m".repeat(probe.figure(1)));
  const bare = { message: "", count: 1, retryAt: 0 };
  expect(record.jobs.slice(-2).map(({ failure }) => failure)).toEqual([
    { ...bare, causes, stack: "s".repeat(probe.figure(2)) },
    bare,
  ]);
});

limit("events of an effect that a retry compares", async (probe) => {
  const job: Job = { kind: "action", name: "collect", seq: 1, due: 0 };
  const events = Array.from({ length: probe.figure() + 1 }, (_, n) => ({
    stream: "a ITEM",
    number: n + 1,
    print: printOf({ n }),
  }));
  await probe.at(() => events.map((event) => noteSent(job, event)));
  expect(events.slice(-2).map((event) => compareSent(job, event))).toEqual(["same", "may differ"]);
});

limit("`limit` of an effect's rate", async (probe) => {
  const withLimit = (count: number) =>
    processOf(cluster(), machine, { effects: { "*": { rate: { limit: count, perMs: 1 } } } });
  await probe.at(withLimit(probe.figure()));
  await probe.past(withLimit(probe.figure() + 1));
});
