/** A2 for the events that a sender without the machine has stored, such as the gateway or the command line. */
import { expect, it } from "vitest";
import { type AnyEventObject, assign, fromPromise, setup } from "xstate";
import { Call } from "#actors/storage/call";
import { post } from "#actors/storage/operations";
import { Records } from "#actors/storage/records";
import { testTimeOf } from "#api/wiring/test-time";
import { systemRandom } from "#api/wiring/system-ports";
import { useTestCluster } from "#test/support/test-cluster";
import { day, ensemble, processOf, until } from "./support.ts";

const cluster = useTestCluster(ensemble);

const seen = assign({
  seen: ({ context, event }) => {
    if (event.type === "THROW") throw new Error("no");
    return [...(context["seen"] as unknown[]), (event as AnyEventObject)["text"] ?? event.type];
  },
}) as never;

async function orderOf(charge: () => Promise<unknown> = () => new Promise(() => undefined)) {
  const machine = setup({ actors: { charge: fromPromise(charge) } }).createMachine({
    context: { seen: [] as unknown[] },
    initial: "open",
    on: { "*": { actions: seen } },
    states: {
      open: { on: { PAY: "paid", CHARGE: "charging", END: "ended" }, after: { [day]: "expired" } },
      charging: { invoke: { src: "charge", onDone: "ended" } },
      paid: {},
      expired: {},
      ended: { type: "final" },
    },
  });
  const process = await processOf(cluster(), machine);
  const { clock } = testTimeOf(process.store)!;
  const records = new Records(process.store, process.name, clock, systemRandom);
  await process.actors.start("a");
  const store = (event: object, once?: string) => post(records, "a", event, new Call(clock), { once });
  return { ...process, store, records };
}

it("precede the later calls of send, which keep their order", async () => {
  const { actors, store } = await orderOf();
  for (const type of ["A", "B"]) await store({ type });
  const sent = await Promise.all(["C", "D", "END"].map((type) => actors.send("a", { type })));
  expect(sent.at(-1)).toMatchObject({ status: "done", context: { seen: ["A", "B", "C", "D"] } });
});

it("precede a timer whose deadline is later, and follow one whose deadline is earlier", async () => {
  const [timely, late] = [await orderOf(), await orderOf()];
  await timely.store({ type: "PAY" });
  await cluster().advance(2 * day);
  await late.store({ type: "PAY" });
  expect((await timely.actors.send("a", { type: "PING" })).value).toBe("paid");
  expect(await late.actors.send("a", { type: "PING" })).toMatchObject({
    value: "expired",
    context: { seen: ["PAY", "PING"] },
  });
});

it("are applied when send repeats their once", async () => {
  const { actors, store } = await orderOf();
  await store({ type: "A" }, "key");
  expect((await actors.send("a", { type: "A" }, { once: "key" })).context.seen).toEqual(["A"]);
});

it("precede the result of the promise that has sent them", async () => {
  const order = await orderOf((async ({ self }: { self: { _parent: { send(event: object): void } } }) => {
    for (const type of ["A", "B", "C"]) self["_parent"].send({ type });
  }) as never);
  await order.actors.send("a", { type: "CHARGE" });
  order.work();
  await until(async () => (await order.actors.get("a"))?.status === "done");
  expect((await order.actors.get("a"))?.context.seen).toEqual(["A", "B", "C"]);
});

it.each([
  ["throws", { type: "THROW" }],
  ["cannot be stored", { type: "LARGE", text: "x".repeat(300_000) }],
])("one whose step %s is kept as failing, and does not fail send", async (_, event) => {
  const { actors, store, errors, records } = await orderOf();
  await store(event);
  expect((await actors.send("a", { type: "A" })).context.seen).toEqual(["A"]);
  expect(errors).toHaveLength(1);
  expect((await records.read("a", new Call(records.clock)))?.jobs).toContainEqual(
    expect.objectContaining({ kind: "event", failure: expect.objectContaining({ count: 1 }) }),
  );
});

it("precede send although their sender's clock is ahead", async () => {
  const { actors, records } = await orderOf();
  const { clock } = records;
  const ahead = Object.assign(Object.create(clock) as typeof clock, { wall: () => clock.wall() + day / 2 });
  const sender = new Records(records.store, records.keys.prefix.split("/")[1]!, ahead, systemRandom);
  await post(sender, "a", { type: "A" }, new Call(clock), {});
  expect((await actors.send("a", { type: "END" })).context.seen).toEqual(["A"]);
});

it("finish the actor before a later send, which then fails", async () => {
  const { actors, store } = await orderOf();
  await store({ type: "END" });
  await expect(actors.send("a", { type: "PAY" })).rejects.toMatchObject({ code: "ACTOR_FINISHED" });
  expect((await actors.get("a"))?.value).toBe("ended");
});
