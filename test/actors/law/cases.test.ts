/** "Outages of the workers" in docs/reference/ACTOR_RULES.md: large families, equal times, and `eventTime`. */
import { beforeAll, expect, it } from "vitest";
import { assign, createActor, sendParent, spawnChild } from "xstate";
import type { ActorStore } from "#actors/storage/records";
import { at, eventTime, stepTime } from "#api/actors";
import { useTestCluster } from "#test/support/test-cluster";
import { ensemble, machineOf } from "../support.ts";
import { hour } from "./drawn-family.ts";
import { Timeline } from "./timeline.ts";

const cluster = useTestCluster(ensemble);
let stores: Record<"ensemble" | "keyspace", ActorStore>;
beforeAll(async () => {
  const client = await cluster().connect();
  await client.admin.ensureKeyspace("auctions", { shards: 3, replicas: 1 });
  stores = { ensemble: client.ensemble(ensemble), keyspace: client.keyspace("auctions") };
});

const delays = { closing: at(() => eventTime() + hour), past: at(() => 0) };
const clock = machineOf({ after: { closing: { actions: sendParent({ type: "CLOSE" }) } } }, { delays });

function auctionOf(bidders: number, after = {}) {
  const entry = [...Array.from({ length: bidders }, () => spawnChild("bidder")), spawnChild("clock")];
  const open = { entry, after, on: { BID: "sold", CLOSE: "closed" } };
  const states = { open, sold: {}, closed: {}, withdrawn: {} };
  return machineOf({ initial: "open", states }, { actors: { clock, bidder: machineOf({}) }, delays });
}

it.each([
  ["send", -1, 0, "ensemble", 0],
  ["send", 0, 0, "ensemble", 0],
  ["gateway", -1, 0, "ensemble", 0],
  ["gateway", 1, 0, "ensemble", 0],
  ["send", 0, 32, "ensemble", 0],
  ["gateway", 1, 32, "keyspace", 0],
  ["send", 1, 32, "ensemble", 1000],
] as const)(
  "a bid by %s, %i ms after a child's deadline, with %i bidders on the %s and %i other due actors",
  async (way, lateMs, bidders, where, others) => {
    const line = new Timeline(stores[where], auctionOf(bidders), "newest");
    const { store, keys } = line.records;
    await line.start();
    await line.pass(0);
    await Promise.all(Array.from({ length: others }, (_, n) => store.put(keys.wake("steps", 1, String(n)), null)));
    await line.pass(hour + lateMs, 0);
    await line.tell(way, { type: "BID" });
    await line.pass(hour, 0);
    if (way === "gateway") await line.pass(0);
    expect([(await line.members())[0]?.value, line.errors]).toEqual([lateMs < 0 ? "sold" : "closed", []]);
  },
);

it.each(["oldest", "newest"] as const)("a parent's timer precedes an equal one of its child: %s key", async (order) => {
  const line = new Timeline(stores.ensemble, auctionOf(0, { closing: "withdrawn" }), order);
  await line.start();
  await line.pass(hour);
  expect((await line.members())[0]?.value).toBe("withdrawn");
});

it("eventTime is the time of a late step's cause, and outside of a step that of the system", async () => {
  const actions = assign({ lags: ({ context }) => [...context["lags"], (stepTime() - eventTime()) / hour] });
  const states = {
    open: { invoke: { src: "clock" }, on: { CLOSE: { target: "closed", actions } } },
    closed: { after: { past: { actions }, closing: { actions } }, on: { BID: { actions } } },
  };
  const config = { context: () => ({ lags: [], startedAt: eventTime() }), initial: "open", states };
  const machine = machineOf(config, { actors: { clock }, delays });
  const line = new Timeline(stores.ensemble, machine);
  const startedAt = line.now;
  await line.start();
  for (const way of ["gateway", "send"] as const) {
    await line.pass(3 * hour, 0);
    await line.tell(way, { type: "BID" });
  }
  expect((await line.members())[0]?.context).toEqual({ startedAt, lags: [5, 5, 4, 3, 0] });
  const times = [Date.now(), createActor(machine).getSnapshot().context.startedAt as number, Date.now()];
  expect(times).toEqual(times.toSorted((a, b) => a - b));
});
