/** The limits of durable actors in docs/reference/LIMITS.md. */
/* oxlint-disable vitest/no-standalone-expect -- `limit` defines a test. */
import { expect } from "vitest";
import { assign, createMachine, enqueueActions } from "xstate";
import { all, day, dropsOf, ensemble, machineOf, operatorOf, processOf, started } from "#test/actors/support";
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

limit("microsteps of a step", async (probe) => {
  const { actors } = await processOf(cluster(), machine);
  await actors.start("a");
  await probe.at(actors.send("a", { type: "COUNT", n: probe.figure() - 1 }));
  await probe.past(actors.send("a", { type: "COUNT", n: probe.figure() }));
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
