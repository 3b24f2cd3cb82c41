/** "Effects" in docs/guides/ACTORS.md: an effect's id is its own. */
import { expect, it } from "vitest";
import { createActor } from "xstate";
import { currentEffect } from "#api/actors";
import { useTestCluster } from "#test/support/test-cluster";
import {
  deferred,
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

type Args = Parameters<typeof currentEffect>[0] & { readonly input?: unknown };

it.each(["promise", "action"])("the arguments of a %s name its effect in the context of another", async (kind) => {
  const queue: Args[] = [];
  const seen: unknown[] = [];
  const run = (args: Args): void => {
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

const ask = (given?: unknown): unknown => currentEffect(given as Args);

it.each([undefined, null, "id", {}, { self: null }, { self: "/orders/1" }, { self: { href: "/orders/1" } }])(
  "the argument %j is refused outside of an actor too",
  (given) => expect(() => ask(given)).toThrow("write currentEffect(args)"),
);

const later = async (work: () => unknown): Promise<unknown> => (await Promise.resolve(), work());

it.each<[string, (args: Args) => unknown]>([
  ["has no argument", () => ask()],
  ["gets an input with the actor's own reference", ({ input }) => ask(input)],
  ["is wrapped in another error", () => later(ask).catch(() => Promise.reject(new Error("declined")))],
  ["is turned into a result", () => later(ask).catch(() => ({ isPaid: false }))],
])("a call that %s makes a failing job, which corrected code finishes", async (_, charge) => {
  const invoke = { input: ({ self }: Args) => ({ self }) };
  const one = await started(cluster(), paying(charge, invoke), { effects: { charge: { retryIf: () => false } } });
  await until(() => one.errors.length > 0).then(one.work());
  expect([one.errors[0], (await one.actors.get("a"))?.value, await gauge(one.actors, "failing")]).toMatchObject([
    { code: "INVALID_ARGUMENT", message: expect.stringContaining("write currentEffect(args)") },
    "busy",
    1,
  ]);
  const next = await processOf(cluster(), paying(currentEffect, invoke), { name: one.name });
  next.work();
  expect(await outcomeOf(next)).toBe("paid");
});

it("a wrong call in an action uses up no attempt", async () => {
  const machine = machineOf({ entry: "mail" }, { actions: { mail: () => ask() } });
  const one = await started(cluster(), machine, { effects: { mail: { attempts: 1 } } });
  await until(() => one.errors.length > 1).then(one.work());
  expect((await operatorOf(one).read()).jobs[0]).not.toHaveProperty("failed");
});

it("a wrong call behind a queue fails its own job, and not that of the effect whose context it has", async () => {
  const [began, turn] = [deferred(), deferred()];
  let queued: Promise<unknown> | undefined;
  const first = await started(
    cluster(),
    paying((args: Args) => {
      queued = turn.promise.then(ask);
      began.resolve();
      return queued.catch(() => currentEffect(args)?.id);
    }),
  );
  first.work();
  await began.promise;
  const second = await started(
    cluster(),
    paying(() => (turn.resolve(), queued?.catch((cause: unknown) => Promise.reject(new Error("no", { cause }))))),
  );
  await until(() => second.errors.length > 0).then(second.work());
  expect([await outcomeOf(first), first.errors, (await second.actors.get("a"))?.value]).toEqual(["paid", [], "busy"]);
});

it("a plain actor inside an effect has no effect", async () => {
  const seen: unknown[] = [];
  const charge = (): void => {
    createActor(machineOf({ entry: (args: Args) => seen.push(currentEffect(args)) })).start();
  };
  const one = await started(cluster(), paying(charge));
  await outcomeOf(one).then(one.work());
  expect([seen, one.errors]).toEqual([[undefined], []]);
});
