/** `once` in docs/guides/ACTORS.md, for an id that is started again, and in an effect. */
import { readFileSync } from "node:fs";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { fromPromise } from "xstate";
import { post } from "#actors/storage/operations";
import { currentEffect } from "#api/actors";
import { useTestCluster } from "#test/support/test-cluster";
import { all, day, ensemble, machineOf, operatorOf, started, untilIdle } from "../support.ts";

const cluster = useTestCluster(ensemble);
const states = {
  open: { on: { PAY: "paid", FAIL: "failing" } },
  paid: { type: "final" },
  failing: { invoke: { src: "fail" } },
};
const machine = machineOf(
  { initial: "open", states },
  { actors: { fail: fromPromise(() => Promise.reject(new Error("no"))) } },
);

it.each(["a worker", "start"])(
  "receipts outlast the actors that %s has removed, and report what they suppress",
  async (who) => {
    const one = await started(cluster(), machine, { keepMs: 1000 });
    if (who === "a worker") one.work();
    for (const once of ["first", "second"]) {
      await one.actors.send("a", { type: "PAY" }, { once });
      await cluster().advance(day / 4);
      await one.actors.start("a");
    }
    const { records, call } = operatorOf(one);
    expect((await one.actors.send("a", { type: "PAY" }, { once: "first" })).value).toBe("open");
    expect(await post(records, "a", { type: "PAY" }, call(), { once: "second" })).toBe(false);
    expect([one.errors, await all(one.actors.drops())]).toMatchObject([
      [{ code: "INPUT_DROPPED" }],
      [{ name: "PAY" }, { name: "PAY" }],
    ]);
  },
);

it.each(["delete", "an error", "a day"])("after %s the id starts afresh", async (how) => {
  const one = await started(cluster(), machine, { keepMs: 1000 });
  one.work();
  await one.actors.send("a", { type: how === "an error" ? "FAIL" : "PAY" }, { once: "k" });
  await untilIdle(one);
  await cluster().advance(2000);
  if (how === "delete") await one.actors.delete("a");
  if (how === "a day") await cluster().advance(day);
  await one.actors.start("a");
  expect((await one.actors.send("a", { type: "PAY" }, { once: "k" })).value).toBe("paid");
});

it("the effect that docs/guides/ACTORS.md shows delivers each item once over two attempts", async () => {
  const page = readFileSync(new URL("../../../docs/guides/ACTORS.md", import.meta.url), "utf8");
  const queue = new Set<object>();
  let acknowledgements = 0;
  for (const id of ["1", "2", "3"]) {
    const acknowledge = async (): Promise<void> => {
      if ((acknowledgements += 1) === 2) throw new Error("connection reset");
      queue.delete(item);
    };
    const item = { id, body: id, acknowledge };
    queue.add(item);
  }
  const scope = { queue, currentEffect, inboxes: {} };
  const collect: unknown = runInNewContext(`(${/async function collect[^`]+/.exec(page)?.[0]})`, scope);
  const one = await started(cluster(), machineOf({ entry: "collect" }, { actions: { collect } }));
  scope.inboxes = one.actors;
  await untilIdle(one).then(one.work());
  expect((await all(one.actors.history("a"))).slice(1)).toMatchObject(
    ["1", "2", "3"].map((body) => ({ event: { body } })),
  );
});
