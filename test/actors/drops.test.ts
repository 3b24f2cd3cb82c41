/** Rule 1 of docs/guides/ACTORS.md: nothing acknowledged vanishes. */
import { expect, it, vi } from "vitest";
import { type AnyActorRef, assign, fromPromise } from "xstate";
import { erase } from "#actors/operations";
import { Runtime } from "#actors/runtime";
import { currentEffect } from "#api/actors";
import { useTestCluster } from "#test/support/test-cluster";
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
const throwing = assign(() => JSON.parse("{") as object);

it("an event that throws holds back no other, and is recorded when its actor finishes", async () => {
  const busy = { on: { BAD: { actions: throwing }, PAY: "paid" }, after: { [day]: "late" } };
  const one = await started(
    cluster(),
    machineOf({ context: {}, initial: "busy", states: { busy, paid: { type: "final" }, late: {} } }),
  );
  for (const type of ["BAD", "PAY", "MORE"]) await operatorOf(one).post({ type });
  await cluster().advance(2 * day);
  one.work();
  expect(await outcomeOf(one)).toBe("paid");
  await until(() => one.errors.length >= 3);
  expect(await dropsOf(one.actors)).toMatchObject([
    { name: "BAD", reason: expect.stringContaining("JSON") },
    { name: "MORE" },
  ]);
  expect(one.errors.at(-1)).toMatchObject({ code: "INPUT_DROPPED", dropped: { value: { type: "MORE" } } });
  expect(await gauge(one.actors, "dropped")).toBe(2);
});

it("a timer waits for a result whose step throws", async () => {
  const broken = await started(
    cluster(),
    paying(() => 1, { onDone: { actions: throwing } }),
  );
  const stop = broken.work();
  await until(() => broken.errors.length > 0);
  await cluster().advance(2 * day);
  await stop();
  expect(await operatorOf(broken).read()).toMatchObject({ value: "busy", format: 2 });
  const fixed = await processOf(
    cluster(),
    paying(() => expect.unreachable()),
    { name: broken.name },
  );
  fixed.work();
  expect(await outcomeOf(fixed)).toBe("paid");
});

it.each([0, 1, 2])("no promise begins after the timeout of the ancestor %i levels up", async (depth) => {
  const charge = vi.fn<() => Promise<void>>(async () => undefined);
  let logic: unknown = fromPromise(charge);
  for (let level = 0; level < depth; level += 1)
    logic = machineOf({ invoke: { src: "inner" } }, { actors: { inner: logic } });
  const one = await started(cluster(), paying(logic));
  await cluster().advance(2 * day);
  // Only the lane of the effects can fire the timer, because the other has no wake key for it.
  const { records } = operatorOf(one);
  const runtime = new Runtime(
    { machine: paying(logic), version: 1, migrate: undefined, keepMs: day },
    records,
    console,
  );
  for (let address = "a", level = 0; level < depth; level += 1) {
    const { life, jobs } = await operatorOf(one).read(address);
    const start = jobs.find((job) => job.kind === "message")!;
    await runtime.messages.deliver(address, life, start, runtime.workerCall());
    address = start.to;
  }
  await one.store.clear({ prefix: `actors/${one.name}/steps/` });
  one.work();
  await untilIdle(one);
  expect([(await one.actors.get("a"))?.value, charge.mock.calls]).toEqual(["late", []]);
});

it.each(["actor", "child"])("a promise of the %s that succeeds after its state was left is recorded", async (where) => {
  const [began, answer] = [deferred<string>(), deferred<string>()];
  const direct = paying(() => (began.resolve(currentEffect()!.id), answer.promise));
  const one = await started(cluster(), where === "child" ? paying(direct) : direct);
  one.work();
  const effect = await began.promise;
  await one.actors.send("a", { type: "CANCEL" });
  await untilIdle(one);
  answer.resolve("receipt");
  await until(() => one.errors.length === 2);
  expect(await dropsOf(one.actors)).toMatchObject([
    { kind: "promise", effect },
    { kind: "result", effect, value: "receipt" },
  ]);
});

it("a promise that fails after a dead worker has begun it is recorded", async () => {
  const began = deferred<string>();
  const dying = await started(
    cluster(),
    paying(() => new Promise(() => began.resolve(currentEffect()!.id))),
  );
  dying.work({ sessionTtlMs: 3000 });
  const effect = await began.promise;
  await cluster().kill(dying.client);
  const heir = await processOf(
    cluster(),
    paying(() => Promise.reject(new Error("refused"))),
    { name: dying.name },
  );
  heir.work();
  expect([await outcomeOf(heir), await dropsOf(heir.actors)]).toMatchObject(["failed", [{ kind: "promise", effect }]]);
});

it("an action that the sender lacks runs, and one that nobody has is dropped", async () => {
  const [config, mail] = [{ entry: ["nobody", "mail"] }, vi.fn<() => void>()];
  const { name } = await started(cluster(), machineOf(config));
  const worker = await processOf(cluster(), machineOf(config, { actions: { mail } }), { name });
  worker.work();
  await untilIdle(worker);
  expect([mail.mock.calls.length, await dropsOf(worker.actors)]).toMatchObject([
    1,
    [{ kind: "action", name: "nobody" }],
  ]);
});

it("neither a receipt nor a late erase of a deleted actor reaches the next one with its id", async () => {
  const one = await started(
    cluster(),
    paying(() => 1),
  );
  const { records, read, call } = operatorOf(one);
  const { life } = await read();
  await one.actors.send("a", { type: "CANCEL" }, { once: "k" });
  await one.actors.delete("a");
  await one.actors.start("a");
  await erase(records, "a", life, call());
  expect((await one.actors.send("a", { type: "CANCEL" }, { once: "k" })).value).toBe("late");
});

it.each(["self", "parent", "parent after the end"])(
  "an effect's events to its %s arrive once over three attempts",
  async (to) => {
    const tell = ({ self }: { self: AnyActorRef }): void => {
      const { attempt } = currentEffect()!;
      for (let n = 1; n <= attempt; n += 1) (self["_parent"] ?? self).send({ type: "NOTE", n });
      if (attempt < 3) throw new Error("again");
    };
    const only = { entry: "tell", ...(to.endsWith("end") && { type: "final" }) };
    const child = machineOf({ initial: "only", states: { only } }, { actions: { tell } });
    const config = to === "self" ? { entry: "tell" } : { invoke: { src: "child" } };
    const one = await started(cluster(), machineOf(config, { actions: { tell }, actors: { child } }));
    one.work();
    await untilIdle(one);
    const notes = (await all(one.actors.history("a"))).filter(({ event }) => event.type === "NOTE");
    expect(notes).toMatchObject([1, 2, 3].map((n) => ({ event: { n } })));
  },
);
