/** Workers of 996bc727 and of this release share the actors of a kind, as docs/operations/OLD_FORMATS.md says. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { type AnyStateMachine, assign } from "xstate";
import { currentEffect, durable, type DurableOptions } from "#api/actors";
import {
  all,
  day,
  deferred,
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
} from "#test/actors/support";
import { codeOf, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster(ensemble);
const checkout = join(process.env["QUORATE_RELEASES"] ?? "", "996bc727");
const { exports } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"));
const former = (await import(
  pathToFileURL(join(checkout, exports["./actors"].default)).href
)) as typeof import("#api/actors");
const throwing = assign(() => JSON.parse("{") as object);

/** Returns a process of 996bc727. */
async function formerProcess(machine: AnyStateMachine, name: string) {
  const { store, client } = await processOf(cluster(), machine, { name });
  const actors = former.durable(machine, { store, name, onError: () => undefined });
  const work = (): void => {
    const working = actors.work({ signal: new AbortController().signal, sessionTtlMs: 3000 });
    onTestFinished(() => client.close().then(() => working));
  };
  return { actors, client, store, name, work };
}

const effects: Record<string, (run: (args: { self: object }) => unknown) => AnyStateMachine> = {
  promise: (run) => paying(run),
  action: (run) => machineOf({ entry: "run" }, { actions: { run } }),
  "promise of a child": (run) => paying(paying(run)),
};
const cases = Object.keys(effects).flatMap((effect) =>
  ["former", "new"].flatMap((sender) => ["former", "new"].map((first) => ({ effect, sender, first }))),
);

it.each(cases)("the $effect of a $sender sender keeps its id when a $first worker dies", async (which) => {
  const ids: unknown[] = [];
  const machineWith = (effectOf: typeof currentEffect) =>
    effects[which.effect]!((args) => ids.push(effectOf(args)?.id) > 1 || deferred().promise);
  const next = await processOf(cluster(), machineWith(currentEffect));
  const old = await formerProcess(machineWith(former.currentEffect), next.name);
  await (which.sender === "new" ? next : old).actors.start("a");
  const [dying, heir] = which.first === "new" ? [next, old] : [old, next];
  dying.work({ sessionTtlMs: 3000 });
  await until(() => ids.length === 1);
  await cluster().kill(dying.client);
  heir.work();
  await untilIdle(heir);
  expect(ids).toEqual([expect.any(String), ids[0]]);
});

const failOnce = (one: Process<AnyStateMachine>) => until(() => one.errors.length > 0).then(one.work());
const idle = { context: {}, on: { BAD: { actions: throwing } } };

/** Each case leaves a record that 996bc727 would mishandle. */
const newer: [string, AnyStateMachine, (one: Process<AnyStateMachine>) => unknown, DurableOptions["effects"]?][] = [
  ["a promise under retry", paying(() => JSON.parse("{")), failOnce, { charge: { attempts: 2, delayMs: day } }],
  [
    "a failing result before a timer",
    paying(() => 1, { onDone: { actions: throwing } }),
    async (one) => {
      const stop = one.work();
      await until(() => one.errors.length > 0);
      await cluster()
        .advance(2 * day)
        .then(stop);
    },
  ],
  [
    "a result that lacks a part",
    paying(() => ({ close: () => 1 }), { onDone: { actions: assign({ kept: ({ event }) => event["output"] }) } }),
    failOnce,
  ],
  [
    "an event that passes a failing one",
    machineOf(idle),
    async (one) => {
      await operatorOf(one).post({ type: "BAD" });
      await failOnce(one);
      await operatorOf(one, -day).post({ type: "GOOD" });
    },
  ],
  ["an action that may have no function", machineOf({ entry: "track" }), () => undefined],
  [
    "the skipped start of a child",
    paying(machineOf({ context: {}, entry: throwing })),
    (one) => failOnce(one).then(() => operatorOf(one).resolve("skip")),
  ],
];

it.each(newer)("996bc727 refuses an actor with %s", async (_, machine, prepare, policies?) => {
  const one = await started(cluster(), machine, { effects: policies });
  await prepare(one);
  const before = await operatorOf(one).read();
  const old = await formerProcess(machine, one.name);
  expect([await codeOf(old.actors.send("a", { type: "CANCEL" })), await operatorOf(one).read()]).toEqual([
    "ACTOR_MISMATCH",
    before,
  ]);
});

it("996bc727 refuses a family in one shard, and this release continues a spread one", async () => {
  const { client } = await processOf(cluster(), machineOf({}));
  await client.admin.ensureKeyspace("families", { shards: 2, replicas: 1 });
  const store = client.keyspace("families");
  const machine = paying(machineOf({ initial: "end", states: { end: { type: "final" } } }));
  const [old, next] = [former.durable(machine, { store }), durable(machine, { store })];
  await Promise.all([old.start("a"), next.start("b")]);
  expect(await codeOf(old.get("b"))).toBe("ACTOR_MISMATCH");
  void next.work({ signal: new AbortController().signal });
  expect([await outcomeOf({ actors: next }), (await old.get("a"))?.value]).toEqual(["paid", "paid"]);
});

it("153b2fae refuses an indexed actor, and one that it starts is found after migrateAll", async () => {
  const entry = pathToFileURL(join(checkout, "../153b2fae", exports["./actors"].default));
  const previous = (await import(entry.href)) as typeof former;
  const machine = paying(() => 1);
  const { actors, store, name } = await started(cluster(), machine, {
    index: ({ value }) => (value === "late" ? ["late"] : []),
  });
  const old = previous.durable(machine, { store, name });
  expect(await codeOf(old.send("a", { type: "CANCEL" }))).toBe("ACTOR_MISMATCH");
  await old.start("b").then(() => old.send("b", { type: "CANCEL" }));
  await actors.migrateAll();
  expect(await all(actors.list({ index: "late" }))).toMatchObject([{ id: "b" }]);
  expect(await codeOf(old.delete("b"))).toBe("ACTOR_MISMATCH");
});
