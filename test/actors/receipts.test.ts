/** `once` in docs/guides/ACTORS.md, for an id that is started again. */
import { expect, it } from "vitest";
import { fromPromise } from "xstate";
import { post } from "#actors/operations";
import { useTestCluster } from "#test/support/test-cluster";
import { all, day, ensemble, machineOf, operatorOf, started, untilIdle } from "./support.ts";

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
