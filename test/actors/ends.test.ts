/** "Kinds of drops" in docs/reference/ACTOR_RULES.md: which ends of a child are late results. */
import { describe, expect, it } from "vitest";
import { forwardTo, sendParent, spawnChild, stopChild } from "xstate";
import { Runtime } from "#actors/runtime";
import { useTestCluster } from "#test/support/test-cluster";
import { all, day, ensemble, machineOf, operatorOf, started, untilIdle } from "./support.ts";

const cluster = useTestCluster(ensemble);
const spawned = { entry: spawnChild("bob", { id: "bob" }) };

async function dropsAfter(types: readonly string[], open: object, next: object, output?: unknown): Promise<string[]> {
  const asked = { on: { APPROVE: { target: "decided", actions: sendParent({ type: "APPROVED" }) } } };
  const bob = machineOf({ initial: "asked", states: { asked, decided: { type: "final" } }, output });
  const on = { APPROVE: { actions: forwardTo("bob") }, APPROVED: "next", WITHDRAW: "next" };
  const states = { open: { ...open, on }, next };
  const one = await started(cluster(), machineOf({ initial: "open", states }, { actors: { bob } }));
  // Only an event from a slow clock overtakes the messages of an earlier one.
  for (const type of types)
    await (type === "WITHDRAW" ? operatorOf(one, -day).post({ type }) : one.actors.send("a", { type }));
  await untilIdle(one).then(one.work());
  return (await all(one.actors.drops())).map(({ kind }) => kind);
}

describe.each([
  ["leaves the invoking state", { invoke: { id: "bob", src: "bob" } }, {}],
  ["stops its spawned child", { ...spawned, exit: stopChild("bob") }, {}],
  ["finishes with an invoked child", { invoke: { id: "bob", src: "bob" } }, { type: "final" }],
  ["finishes with a spawned child", spawned, { type: "final" }],
])("a parent that %s", (_, open, next) => {
  it("on the child's message drops no end without output", async () => {
    expect(await dropsAfter(["APPROVE"], open, next)).toEqual([]);
  });

  it.each(["receipt", () => null])("on the child's message drops an output: %#", async (output) => {
    expect(await dropsAfter(["APPROVE"], open, next, output)).toEqual(["result"]);
  });

  it("on another event drops the end", async () => {
    expect(await dropsAfter(["APPROVE", "WITHDRAW"], open, next)).toEqual(["message", "result"]);
  });
});

it.each([
  ["its last step", ["APPROVE"], []],
  ["an earlier step", ["REPORT", "QUIT"], ["result"]],
])("a parent that has left a state on a child's message of %s, and stops the child later", async (_, types, kinds) => {
  const actions = sendParent({ type: "APPROVED" });
  const asked = { on: { APPROVE: { target: "decided", actions }, REPORT: { actions }, QUIT: "decided" } };
  const bob = machineOf({ initial: "asked", states: { asked, decided: { type: "final" } } });
  const open = { ...spawned, on: { APPROVED: "publishing", "*": { actions: forwardTo("bob") } } };
  const states = {
    open,
    publishing: { on: { PUBLISHED: "done", QUIT: { actions: forwardTo("bob") } } },
    done: { type: "final" },
  };
  const machine = machineOf({ initial: "open", states }, { actors: { bob } });
  const one = await started(cluster(), machine);
  const { records, read, call } = operatorOf(one);
  const { messages } = new Runtime({ machine, version: 1, migrate: undefined, keepMs: day }, records, console);
  const deliverNext = async (from: string): Promise<string> => {
    const { life, jobs } = await read(from);
    const job = jobs.find((one) => one.kind === "message")!;
    await messages.deliver(from, life, job, call());
    return job.to;
  };
  const child = await deliverNext("a");
  for (const type of types) {
    await cluster().advance(day);
    await one.actors.send("a", { type });
    await deliverNext("a");
  }
  if (types.length === 1) await deliverNext(child);
  await operatorOf(one, -day).post({ type: "PUBLISHED" });
  await untilIdle(one).then(one.work());
  expect((await all(one.actors.drops())).map(({ kind }) => kind)).toEqual(kinds);
});
