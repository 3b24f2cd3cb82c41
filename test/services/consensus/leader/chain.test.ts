/** Operations on one key share round trips: PROTOCOL R2, and decision 0043. */
import { beforeEach, expect, it } from "vitest";
import type { ClientRequest } from "#protocol/messages";
import { withExpiry } from "#protocol/operations/expiry";
import { countersStart, fromJsonBytes, toJsonBytes } from "#protocol/operations/lock";
import type { ClientOp } from "#protocol/operations/operations";
import type { WatchResponse } from "#protocol/operations/watch";
import { internalGet } from "#services/consensus/leader/operation";
import { Ledger } from "#simulation/checkers/ledger";
import { objectOf } from "../../features/transactions/scripted-leader.ts";
import { LeaderHarness } from "../leader-harness.ts";

let x: LeaderHarness;
beforeEach(() => {
  x = new LeaderHarness();
});

/** Returns the seqs of a key's puts to one follower. */
const sent = (key = "k"): number[] =>
  x.sent.flatMap(({ to, object }) => (to === "b" && object?.key === key ? object.ballot.seq : []));

async function ack(seq: number): Promise<void> {
  await x.clock.settle();
  x.reply("b", x.sent.findLast(({ object }) => object?.ballot.seq === seq)?.req ?? 0, { kind: "stored", seq });
  await x.clock.settle();
}

/** Renews a watch, and returns the history of its leader. */
async function watch(): Promise<WatchResponse> {
  let response: unknown;
  const value = toJsonBytes({ id: "w", start: "", end: "", values: true, isOver: false, since: 0 });
  x.leader.submit({
    request: { ...internalGet, id: 1, op: "watch", value },
    deadline: Infinity,
    sendChange: () => undefined,
    respond: (result) => void (response = fromJsonBytes(result.value)),
  });
  await x.clock.settle();
  return response as WatchResponse;
}

it("evaluates in order, and answers each call only when the write that it saw has a quorum", async () => {
  x.submit("put");
  x.submit("get");
  x.submit("update", "k", { version: "6.1" });
  x.submit("update", "k", { version: "6.1" });
  x.submit("create");
  await x.clock.settle();
  expect([sent(), x.said()]).toEqual([[1, 2], []]);
  await ack(1);
  expect(x.ended[1]?.text).toBe("v1");
  expect(x.said()).toEqual(["put:ok", "get:ok"]);
  await ack(2);
  expect(x.said()).toEqual(["update:ok", "update:PRECONDITION_FAILED", "create:PRECONDITION_FAILED"]);
});

it("settles earlier writes by a later quorum, in order, and keeps the frontier below the rest", async () => {
  await watch();
  await ack(1);
  for (let n = 0; n < 4; n += 1) x.submit("put");
  expect((await watch()).progress?.frontier).toBe(1);
  await ack(3);
  expect(x.ended.map(({ version }) => version)).toEqual(["6.2", "6.3"]);
  expect(await watch()).toMatchObject({ missed: [{ version: "6.2" }, { version: "6.3" }], progress: { frontier: 3 } });
  await x.clock.advance(4000);
  expect(new Set(sent().slice(4))).toEqual(new Set([4, 5]));
});

it("resends a chain whose callers have timed out, lets nobody join it, and publishes all of it", async () => {
  await watch();
  await ack(1);
  for (const op of ["put", "create", "put"] as const) x.submit(op, "k", { timeoutMs: 300 });
  await x.clock.advance(10_000);
  expect(x.said()).toEqual(["put:UNKNOWN_OUTCOME", "create:UNAVAILABLE", "put:UNKNOWN_OUTCOME"]);
  x.submit("put");
  expect(sent()).not.toContain(4);
  await ack(3);
  await ack(4);
  expect(x.said()).toEqual(["put:ok"]);
  expect((await watch()).missed?.map(({ version }) => version)).toEqual(["6.2", "6.3", "6.4"]);
});

it("confirms the leadership for a read whose lease has ended meanwhile (R19)", async () => {
  x = new LeaderHarness({ trustLease: true });
  x.confirmsChecks = false;
  x.renew();
  x.submit("put");
  x.submit("get");
  await x.clock.advance(350);
  await ack(1);
  expect(x.said()).toEqual(["put:ok"]);
  x.reply("b", x.last("check").req, { kind: "ok" });
  expect(x.said()).toEqual(["get:ok"]);
});

it.each<[ClientOp, Partial<ClientRequest>]>([
  ["delete", {}],
  ["safeDelete", { version: "6.1" }],
  ["settle", {}],
  ["get", { readRepair: true }],
  ["put", { value: withExpiry({ ttlMs: 1000, session: "", sessionTtlMs: 0 }, Uint8Array.of(1)) }],
])("%s (%#) waits for an empty chain, and is not overtaken", async (op, parts) => {
  x.submit("put");
  x.submit(op, "k", parts);
  x.submit("put");
  await x.clock.settle();
  expect(sent()).toEqual([1]);
});

it("lets nothing join a delete, or the repair of a damaged object", async () => {
  x.submit("delete", "gone");
  x.submit("put", "gone");
  expect(sent("gone")).toEqual([1]);
  await x.put();
  const objects = x.sent.flatMap(({ object }) => object ?? []).slice(-1);
  x.storage.damaged.add("k");
  x.submit("get");
  x.reply("b", x.last("fetch").req, { kind: "objects", trusted: true, objects, missing: [] });
  x.submit("put");
  expect(sent()).toEqual([2, 3]);
});

it("chains plain additions, and runs one with an id alone", async () => {
  const key = `${countersStart}c`;
  for (const once of ["", "", "id", ""]) x.submit("lock", key, { value: toJsonBytes({ do: "add", by: 1, once }) });
  expect(sent(key)).toEqual([1, 2]);
  await ack(2);
  expect(sent(key)).toEqual([1, 2, 3]);
  expect(x.ended.map(({ text }) => JSON.parse(text).count)).toEqual([1, 2]);
});

it("grows no further than the replication budget, and goes on as writes settle", async () => {
  for (let n = 0; n < 6; n += 1) x.submit("put", "k", { value: new Uint8Array(2 ** 20) });
  expect(sent()).toEqual([1, 2, 3, 4]);
  await ack(1);
  expect(sent()).toEqual([1, 2, 3, 4, 5]);
});

it("drains only when the whole chain has settled", async () => {
  let isDrained = false;
  x.submit("put");
  x.submit("put");
  x.leader.drain(() => (isDrained = true));
  await ack(1);
  expect(isDrained).toBe(false);
  await ack(2);
  expect([isDrained, x.said()]).toEqual([true, ["put:ok", "put:ok"]]);
});

it("ends with its epoch: writes are unknown, and failed comparisons are not applied (R6, R8)", () => {
  for (const op of ["put", "create", "put", "get"] as const) x.submit(op);
  x.leader.stop();
  expect(x.said()).toEqual(["put:UNKNOWN_OUTCOME", "create:UNAVAILABLE", "put:UNKNOWN_OUTCOME", "get:UNAVAILABLE"]);
});

it.each([
  ["6.2", 0],
  ["6.4", 1],
  ["5.2", 1],
])("the ledger takes only a later write of the same epoch for the unseen version %s", (version, expected) => {
  let violations = 0;
  const ledger = new Ledger({ members: new Map([["demo", ["n1"]]]), nowMs: () => 0, found: () => (violations += 1) });
  ledger.stored("n1", "demo", objectOf("k", Uint8Array.of(1), "6.3"));
  ledger.acknowledged("demo", "k", version);
  expect(violations).toBe(expected);
});
