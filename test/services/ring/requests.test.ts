/** A quorum request: its trace, its crash, and thousands of them. Source: riak_core, `tanodb_write_fsm_sup`. */
import { describe, expect, it } from "vitest";
import type { Clock } from "#protocol/ports";
import { claim } from "#protocol/ring/ring-claim";
import type { RingRequest, VnodeCommand } from "#protocol/ring/ring-messages";
import { emptyRing } from "#protocol/ring/ring";
import type { TraceRecord } from "#protocol/trace";
import { catalogue } from "#machines/catalogue";
import { type RequestResult, RequestSupervisor } from "#services/ring/requests";
import { maxOpenBytes } from "#services/runtime/quota";
import { Tracer } from "#services/runtime/tracer";
import { ManualClock } from "#test/support/manual-clock";
import { VirtualClock } from "#test/support/virtual-clock";
import { sized } from "#test/support/short-run";
import { startRing } from "./ring-cluster.ts";

const ring = claim(emptyRing(64), ["n1", "n2", "n3"], 3);
const question: RingRequest = {
  ...{ type: "ringRequest", id: 1, op: "put", bucket: "b", key: "k", value: new Uint8Array([7]), stamp: null },
  ...{ n: 3, required: 2, primaries: 2, timeoutMs: 5000 },
};
const input = { ring, first: 12, n: 3, required: 2, primaries: 2, down: [], timeoutMs: 5000 };

function make(
  send: (node: string, command: VnodeCommand) => void = () => undefined,
  clock: Clock = new VirtualClock(),
) {
  const records: TraceRecord[] = [];
  const logs: string[] = [];
  const tracer = new Tracer({
    ...{ node: "n1", boot: "b1", clock, publish: () => undefined },
    sink: (record) => void records.push(record),
  });
  const requests = new RequestSupervisor({
    ...{ self: "n1", clock, tracer, firstReq: 100, send },
    log: { write: (_level, message) => void logs.push(message) },
  });
  const results: RequestResult[] = [];
  const begin = (): void => requests.begin(question, input, "c:1", (result) => void results.push(result));
  return { clock, requests, records, results, logs, begin };
}

describe("a request's crash", () => {
  it("ends it with an error, and touches no other", () => {
    const { requests, results, logs, begin } = make((_node, { req }) => {
      if (req === 102) throw new Error("a fault of this one");
    });
    begin();
    begin();
    begin();
    expect(requests.size).toBe(2);
    expect(results).toEqual([{ end: "failed", replies: [], missing: [], message: "Error: a fault of this one" }]);
    expect(logs).toEqual(["a ring request failed"]);
    for (const req of [101, 103]) {
      requests.receive("n1", { type: "vnodeReply", req, partition: 12, body: { kind: "ok" } });
      requests.receive("n2", { type: "vnodeReply", req, partition: 13, body: { kind: "ok" } });
    }
    expect(results.map(({ end }) => end)).toEqual(["failed", "met", "met"]);
    expect(requests.size).toBe(0);
  });
});

describe("the replies that open requests hold", () => {
  it.each([200_000, 1_000_000])("stay near the limit, and their room comes back: values of %i bytes", (bytes) => {
    const { requests, results } = make();
    const body = { kind: "found", value: new Uint8Array(bytes), stamp: null };
    let last = 100;
    const reply = (req, partition) =>
      requests.receive(`n${partition - 11}`, { type: "vnodeReply", req, partition, body });
    const get = () => {
      requests.begin({ ...question, op: "get", value: null }, input, "c:1", (result) => void results.push(result));
      reply(++last, 12);
    };
    const fitting = Math.ceil(maxOpenBytes / bytes);
    for (let count = 0; count < fitting + 2; count++) get();
    expect(results).toMatchObject([{ isOverQuota: true }, { isOverQuota: true }]);
    for (const partition of [13, 14]) reply(101, partition);
    get();
    expect(results.slice(2)).toMatchObject([{ end: "met" }]);
    expect(requests.size).toBe(fitting);
  });
});

describe("a request's trace", () => {
  it("has a record a step, with the preference list and the replies as they arrive, and never a value", () => {
    const { requests, records, begin } = make();
    begin();
    requests.receive("n2", { type: "vnodeReply", req: 101, partition: 13, body: { kind: "ok" } });
    requests.receive("n1", { type: "vnodeReply", req: 101, partition: 12, body: { kind: "ok" } });
    const steps = records.filter(({ actor }) => actor === "request:n1#1");
    expect(steps.map(({ event, after }) => `${event}: ${after.join()}`)).toEqual([
      "begin: prepare",
      "begin: execute",
      "begin: waiting",
      "reply: waiting",
      "reply: waiting",
      "reply: stop",
      ": stop",
    ]);
    expect(steps[1]?.context["preferenceList"]).toEqual([
      { partition: 12, node: "n1", fallback: false },
      { partition: 13, node: "n2", fallback: false },
      { partition: 14, node: "n3", fallback: false },
    ]);
    expect(steps.map(({ context }) => context["remaining"])).toEqual([2, 2, 2, 1, 0, 0, 0]);
    expect(steps[5]?.context["replies"]).toMatchObject([{ partition: 13, node: "n2" }, { partition: 12 }]);
    expect(new Set(steps.map(({ machine, cause }) => `${machine} ${cause}`))).toContain("request c:1");
    for (const { machine, transitions } of steps) {
      expect(catalogue).toHaveProperty(machine);
      for (const id of transitions) expect(id).toMatch(/^(init|prepare|execute|waiting)\|/);
    }
  });
});

describe("an inspector", () => {
  function watched() {
    const clock = new VirtualClock();
    const records: TraceRecord[] = [];
    const publish = (batch: { readonly records: readonly TraceRecord[] }): void => void records.push(...batch.records);
    const tracer = new Tracer({ node: "n1", boot: "b1", clock, publish });
    const log = { write: () => undefined };
    const requests = new RequestSupervisor({ self: "n1", clock, log, tracer, firstReq: 100, send: () => undefined });
    const begin = (): void => requests.begin(question, { ...input, timeoutMs: 60_000 }, "c:1", () => undefined);
    const watch = (): void =>
      tracer.watch(
        { cluster: "", sender: "i", boot: "b", user: "any", replyTo: "any.r1", frame: 1, messages: [] },
        { type: "watch", id: "i", ms: 30_000 },
      );
    const actors = (): Set<string> =>
      new Set(records.filter(({ machine }) => machine === "request").map(({ actor }) => actor));
    return { clock, records, requests, begin, watch, actors };
  }

  it("is shown what waits already when it comes, and messages of what begins then", async () => {
    const { clock, records, begin, watch, requests } = watched();
    begin();
    watch();
    requests.receive("n2", { type: "vnodeReply", req: 101, partition: 13, body: { kind: "ok" } });
    begin();
    await clock.advance(100);
    const kinds = records.filter(({ actor }) => actor === "request:n1#1").map(({ kind, event }) => `${kind} ${event}`);
    expect(kinds).toEqual(["snapshot ", "step reply"]);
    const told = records.filter(({ machine }) => machine === "messages").map(({ event, data }) => [event, data]);
    expect(told.map(([event]) => event)).toEqual(["reply", "request", "vnodeCommand", "vnodeCommand", "vnodeCommand"]);
    expect(told[0]?.[1]).toEqual({ from: "n2", to: "n1", req: 101, body: "ok of partition 13" });
    expect(told[1]?.[1]).toEqual({ from: "c", to: "n1", req: 1, op: "put", key: "k" });
  });

  it("is shown some of very many, and told how many not", async () => {
    const { clock, records, begin, watch, actors } = watched();
    for (let n = 0; n < 1000; n += 1) begin();
    watch();
    for (let n = 0; n < 1000; n += 1) begin();
    await clock.advance(100);
    expect(actors().size).toBe(20);
    expect(records.length).toBeLessThan(300);
    await clock.advance(1000);
    begin();
    await clock.advance(100);
    expect(actors().size).toBe(21);
    // Of 2,000 requests and the messages of 1,000.
    const untold = records.reduce((sum, { data }) => sum + Number(data["untold"] ?? 0), 0);
    expect(untold).toBeGreaterThan(5000);
  });
});

describe("many requests in flight", () => {
  it("each end by their own time, and leave nothing behind", () => {
    const clock = new ManualClock();
    const { requests, results, begin } = make(() => undefined, clock);
    const [all, answered] = sized([1000, 300], [10_000, 3000]);
    for (let n = 0; n < all; n += 1) begin();
    expect([requests.size, clock.armed]).toEqual([all, all]);
    for (let req = 101; req <= 100 + answered; req += 1) {
      requests.receive("n1", { type: "vnodeReply", req, partition: 12, body: { kind: "ok" } });
      requests.receive("n3", { type: "vnodeReply", req, partition: 14, body: { kind: "ok" } });
    }
    expect([requests.size, clock.armed]).toEqual([all - answered, all - answered]);
    clock.fireAfter(0);
    expect([requests.size, clock.armed, results.length]).toEqual([0, 0, all]);
    expect(results.filter(({ end }) => end === "timeout").length).toBe(all - answered);
    expect(results.at(-1)?.missing).toEqual([12, 13, 14]);
  });
});

describe("a node", () => {
  it("runs so many requests at a time, and refuses more at once", async () => {
    const cluster = await startRing(["n1"], { settings: { maxRingRequests: 20 } });
    const users = cluster.client().ring<number>("users");
    await cluster.result(users.ping("first"));
    for (const round of [1, 2, 3]) {
      const puts = Array.from({ length: 25 }, (_, n) => users.put(`k${n}`, n * round));
      const ends = await cluster.result(Promise.allSettled(puts), 100);
      expect(ends.filter(({ status }) => status === "fulfilled")).toHaveLength(20);
      for (const end of ends) if (end.status === "rejected") expect(end.reason).toMatchObject({ code: "UNAVAILABLE" });
    }
  });
});
