// @module-tag keyspace
/** `cluster.idle()`: "Testing" in docs/guides/ACTORS.md. */
import { expect, it } from "vitest";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import { day, deferred, ensemble, machineOf, paying, started } from "./support.ts";

const cluster = useTestCluster(ensemble);

it("waits for a chain of effects, children and events through two kinds", async () => {
  const mails: number[] = [];
  const mail = async (): Promise<void> => void mails.push(await new Promise((resolve) => setImmediate(resolve, 1)));
  const inbox = await started(cluster(), machineOf({ on: { PAID: { actions: "mail" } } }, { actions: { mail } }));
  const child = paying(
    () => 1,
    { onDone: { target: "paid", actions: ["tell", "tell"] } },
    { tell: () => inbox.actors.send("a", { type: "PAID" }) },
  );
  const orders = await started(cluster(), paying(child), {
    effects: { charge: { rate: { limit: 100, perMs: 1000 } } },
  });
  inbox.work();
  orders.work();
  for (const [round, id] of ["a", "b", "c", "d"].entries()) {
    await orders.actors.start(id);
    await cluster().idle();
    expect(mails).toHaveLength(2 * (round + 1));
  }
});

it("leaves later timers and retries to advance", async () => {
  let attempts = 0;
  const machine = paying(() => ((attempts += 1) > 1 ? 1 : JSON.parse("{")));
  const { actors, work } = await started(cluster(), machine, {
    effects: { charge: { attempts: 2, delayMs: day / 2 } },
  });
  work();
  await cluster().idle();
  expect([attempts, (await actors.get("a"))?.value]).toEqual([1, "busy"]);
  await cluster().advance(day / 2);
  await cluster().idle();
  expect([attempts, (await actors.get("a"))?.value]).toEqual([2, "paid"]);
});

it("names the actor whose effect does not end, and waits for no kind without a worker", async () => {
  const answer = deferred();
  const { work } = await started(
    cluster(),
    paying(() => answer.promise),
  );
  await cluster().idle();
  work();
  await expect(cluster().idle({ timeoutMs: 1 })).rejects.toMatchObject({
    code: "TIMEOUT",
    message: expect.stringContaining('the actor "a"'),
  });
  expect(await codeOf(cluster().idle({ signal: AbortSignal.abort() }))).toBe("CANCELLED");
  answer.resolve();
  await cluster().idle();
});
