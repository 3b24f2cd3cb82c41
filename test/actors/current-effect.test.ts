/** "Effects" in docs/guides/ACTORS.md: an effect's id is its own. */
import { expect, it } from "vitest";
import { createActor } from "xstate";
import { currentEffect } from "#api/actors";
import { useTestCluster } from "#test/support/test-cluster";
import { deferred, ensemble, machineOf, outcomeOf, paying, started, until, untilIdle } from "./support.ts";

const cluster = useTestCluster(ensemble);

it.each(["promise", "action"])("the arguments of a %s name its effect in the context of another", async (kind) => {
  const queue: object[] = [];
  const seen: unknown[] = [];
  const run = (args: object): void => {
    if (queue.push({ ...args }) === 2) seen.push(...queue.map((one) => currentEffect(one)?.actor));
  };
  const one = await started(
    cluster(),
    kind === "promise" ? paying(run) : machineOf({ entry: "run" }, { actions: { run } }),
  );
  one.work();
  await untilIdle(one);
  await one.actors.start("b");
  await untilIdle(one);
  expect([seen, one.errors]).toEqual([["a", "b"], []]);
});

it("the bare form goes on working after its function has settled, and is reported once", async () => {
  const later = deferred();
  const ids: unknown[] = [];
  const read = (): void => void ids.push(currentEffect()?.id);
  const one = await started(
    cluster(),
    paying(() => (read(), void later.promise.then(read).then(read))),
  );
  await outcomeOf(one).then(one.work());
  expect(one.errors).toEqual([]);
  later.resolve();
  await until(() => ids.length === 3);
  expect(ids).toEqual([expect.any(String), ids[0], ids[0]]);
  expect(one.errors).toMatchObject([{ code: "INVALID_ARGUMENT", message: expect.stringContaining("had settled") }]);
});

it("a plain actor inside an effect has no effect, and a wrong argument is reported", async () => {
  const seen: unknown[] = [];
  const charge = (): void => {
    createActor(machineOf({ entry: (args: object) => seen.push(currentEffect(args)) })).start();
    seen.push(one.errors.length, currentEffect({ total: 30 }), one.errors.length);
  };
  const one = await started(cluster(), paying(charge));
  await outcomeOf(one).then(one.work());
  expect(seen).toEqual([undefined, 0, undefined, 1]);
});

it("a kind is told if its effect may have got the id of another kind's", async () => {
  const turn = deferred();
  let queue: Promise<unknown> | undefined;
  const first = await started(
    cluster(),
    paying(() => void (queue = turn.promise.then(() => currentEffect()?.id))),
  );
  await outcomeOf(first).then(first.work());
  const second = await started(
    cluster(),
    paying(() => (turn.resolve(), queue)),
  );
  await outcomeOf(second).then(second.work());
  expect(second.errors).toMatchObject([{ message: expect.stringContaining(String(await queue)) }]);
});
