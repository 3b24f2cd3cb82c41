// @module-tag slow
/** Rule 5 of docs/reference/ACTOR_RULES.md: one fault costs one actor. */
import { expect, it, onTestFinished } from "vitest";
import { type AnyActorRef, assign, forwardTo, fromPromise, sendParent, sendTo, spawnChild } from "xstate";
import { checkActors } from "#actors/calls/check";
import { failingAddresses } from "#actors/calls/overview";
import { Runtime } from "#actors/runtime";
import { durable } from "#api/actors";
import { QuorateError } from "#common/errors";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import {
  all,
  day,
  deferred,
  dropsOf,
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
} from "./support.ts";

const cluster = useTestCluster(ensemble);
const echo = machineOf({ on: { ASK: { actions: sendParent({ type: "ANSWER" }) } } });
const asking = machineOf(
  { invoke: { id: "echo", src: "echo" }, on: { ASK: { actions: forwardTo("echo") } } },
  { actors: { echo } },
);

it("a child that throws holds back neither its sibling's messages nor its own stop", async () => {
  const bad = machineOf({ context: {}, on: { ASK: { actions: assign(() => JSON.parse("{") as object) } } });
  const busy = {
    invoke: ["bad", "echo"].map((id) => ({ id, src: id })),
    on: { ASK: { actions: [forwardTo("bad"), forwardTo("echo")] }, ANSWER: "over" },
  };
  const one = await started(
    cluster(),
    machineOf({ initial: "busy", states: { busy, over: {} } }, { actors: { bad, echo } }),
  );
  await one.actors.send("a", { type: "ASK" });
  await untilIdle(one).then(one.work());
  expect([await operatorOf(one).read(), await dropsOf(one.actors)]).toMatchObject([
    { value: "over", children: [] },
    [{ kind: "message", name: "ASK" }],
  ]);
});

it.each(["promise", "child", "event"])("a fast clock does not delay the %s that it has stored", async (job) => {
  const machine = paying(
    job === "child"
      ? machineOf({ initial: "end", states: { end: { type: "final" } } })
      : job === "promise"
        ? () => 1
        : echo,
  );
  const one = await processOf(cluster(), machine);
  const { records, call, post } = operatorOf(one, day / 2);
  await new Runtime({ machine, version: 1, migrate: undefined, keepMs: day }, records, console).start(
    "a",
    undefined,
    call(),
  );
  if (job === "event") await post({ type: "CANCEL" });
  one.work();
  expect(await outcomeOf(one)).toBe(job === "event" ? "late" : "paid");
});

it("a family can be deleted while the store takes only deletions", async () => {
  const one = await started(cluster(), asking);
  await untilIdle(one).then(one.work());
  one.intercept = (send, puts) => (puts.length === 0 ? send() : Promise.reject(new QuorateError("NO_SPACE", "full")));
  await one.actors.delete("a");
  expect(await one.keys()).toEqual([]);
});

/** Returns an actor with children whose record has no room for another step. */
async function overgrown() {
  const grow = assign(({ context, event }) => ({
    text: `${context["text"]}${"x".repeat(Number(event["bytes"] ?? 2000))}`,
  }));
  const config = {
    context: { text: "" },
    invoke: Array.from({ length: 8 }, (_, n) => ({ id: `e${n}`, src: "echo" })),
    on: { GROW: { actions: grow } },
    after: { [day]: { actions: grow } },
  };
  const one = await started(cluster(), machineOf(config, { actors: { echo } }));
  await untilIdle(one).then(one.work());
  for (let bytes = 2 ** 18; bytes >= 1; bytes /= 2) await codeOf(one.actors.send("a", { type: "GROW", bytes }));
  return one;
}

it("an actor whose record has no room for its failure is failing", async () => {
  const one = await overgrown();
  one.work();
  await cluster().advance(day);
  await until(async () => one.errors.length > 2 || (await gauge(one.actors, "failing")) > 0);
  expect(await failingAddresses(operatorOf(one).records)).toEqual(["a"]);
});

it("an actor whose record has no room for the stops of its children can be deleted", async () => {
  const one = await overgrown();
  await one.actors.delete("a");
  expect(await one.keys()).toEqual([]);
});

it("a step with too many children names the limit", async () => {
  const entry = Array.from({ length: 1000 }, (_, n) => spawnChild("echo", { id: `e${n}` }));
  await expect(started(cluster(), machineOf({ entry }, { actors: { echo } }))).rejects.toThrow(
    /limit of 800.*1000 children.*batches/,
  );
});

it("a record does not grow with its past senders", async () => {
  const caller = machineOf({
    context: ({ input }: { input: unknown }) => ({ input }),
    entry: sendTo(({ context }) => context["input"] as AnyActorRef, { type: "ASK" }),
  });
  const entry = assign(({ spawn }) => {
    const input = spawn("echo");
    for (let n = 0; n < 70; n += 1) spawn("caller", { input });
    return {};
  });
  const one = await started(cluster(), machineOf({ context: {}, entry }, { actors: { echo, caller } }));
  await untilIdle(one).then(one.work());
  const { read } = operatorOf(one);
  const { life, steps } = await read();
  expect(steps).toBe(71);
  expect((await read(`a/${life}.1`)).heard.length).toBeLessThanOrEqual(32);
});

it.each(["none", "parent", "child", "message"])("a spread family whose backup has missed: %s", async (missed) => {
  // In an ensemble, each child has its own tag, as all children of release 0.3 have.
  const one = await started(cluster(), asking);
  const saved = async (part: string) => one.store.list({ prefix: `actors/${one.name}/${part}` }).toArray();
  await untilIdle(one).then(one.work());
  const early = await saved(missed === "child" ? "child/" : "actor/");
  await one.actors.send("a", { type: "ASK" });
  const asked = { ...(await operatorOf(one).read()), jobs: [] };
  if (missed === "message") await one.store.put(early[0]!.key, asked);
  else await untilIdle(one).then(one.work());
  await one.client.admin.ensureKeyspace("restored", { shards: 2, replicas: 1 });
  const store = one.client.keyspace("restored");
  for (const { key, value } of [...(await saved("")), ...(missed === "parent" || missed === "child" ? early : [])])
    await store.put(key, value);
  const checked = await all(
    checkActors(operatorOf({ store: store as never, name: one.name }).records, {
      machine: asking,
      version: 1,
      migrate: undefined,
    }),
  );
  expect(checked.some(({ problem }) => problem?.includes("torn"))).toBe(missed !== "none");
  if (missed === "none") return expect(checked[0]?.doubts).toEqual([expect.stringContaining("can lack messages")]);
  const told = deferred<unknown>();
  const restored = durable(asking, { store, name: one.name, onError: (error) => told.resolve(error) });
  void restored.work({ signal: new AbortController().signal });
  expect([await told.promise, await gauge(restored, "failing")]).toMatchObject([{ code: "ACTOR_FAILED" }, 1]);
});

it("a family works, is measured and is deleted while the other shards are lost", async () => {
  const client = await cluster().connect();
  onTestFinished(() => client.close());
  await client.admin.ensureKeyspace("sparse", { shards: 6, replicas: 1 });
  const store = client.keyspace("sparse");
  const nodes = await Promise.all(
    "abcdefghijklmnop".split("").map(async (id) => cluster().leader(await store.shardOf(id))),
  );
  const lost = nodes.find((node) => node !== nodes[0])!;
  await cluster().kill(lost);
  const actors = durable(
    paying(
      machineOf({ invoke: { src: fromPromise(async () => 1), onDone: { actions: sendParent({ type: "CANCEL" }) } } }),
    ),
    { store },
  );
  void actors.work({ signal: new AbortController().signal });
  await actors.start("a");
  expect(await outcomeOf({ actors })).toBe("late");
  expect(await store.list({ prefix: "actors/m/child/{a}" }).toArray()).toMatchObject([{ value: { format: 4 } }]);
  expect(await gauge(actors, "unavailable_shards")).toBeGreaterThan(0);
  await actors.delete("a");
  await cluster().restart(lost);
});
