/** Requests that share their steps behave like one XState actor each. */
import fc from "fast-check";
import { createActor } from "quorate-xstate";
import { expect, it, vi } from "vitest";
import { emptyRing } from "#protocol/ring/ring";
import { claim } from "#protocol/ring/ring-claim";
import { refusal, type RingRequest, stampOf, type VnodeBody } from "#protocol/ring/ring-messages";
import { answersOf, askedPlacements } from "#machines/request/counting";
import { requestMachine } from "#machines/request/machine";
import type { RequestContext } from "#machines/request/types";
import { RequestSupervisor } from "#services/ring/requests";
import { Tracer } from "#services/runtime/tracer";
import { ManualClock } from "#test/support/manual-clock";

const before = claim(emptyRing(8), ["n1", "n2", "n3"], 3);
const ring = claim(before, ["n1", "n2", "n3", "n4", "n5"], 3);
const stamp = fc.record({ ms: fc.nat(3), count: fc.constant(0), writer: fc.constantFrom("a", "b") });
const bodies: fc.Arbitrary<VnodeBody> = fc.oneof(
  { weight: 4, arbitrary: fc.record({ kind: fc.constant("found"), stamp, value: fc.uint8Array({ maxLength: 2 }) }) },
  fc.record({ kind: fc.constant("notFound"), stamp: fc.option(stamp) }),
  fc.record({ kind: fc.constant("superseded"), stamp }),
  fc.constantFrom<VnodeBody>({ kind: "ok" }, refusal("damaged"), refusal("storage")),
);
const events = fc.array(fc.record({ at: fc.nat(5), body: bodies, twist: fc.nat(9) }), { minLength: 8 });

function supervisor() {
  const clock = new ManualClock();
  const effects: unknown[] = [];
  const requests = new RequestSupervisor({
    self: "n1",
    clock,
    firstReq: 0,
    log: { write: () => undefined },
    tracer: new Tracer({ node: "n1", boot: "b", clock, publish: () => undefined }),
    send: (node, command) => void effects.push([node, command.partition, command.stamp, command.value]),
  });
  return { requests, effects };
}

it.each([undefined, before])("any replies cause the commands, repairs and responses of an actor (%#)", (former) => {
  const { requests, effects } = supervisor();
  let req = 0;
  const shapes = fc.record({
    op: fc.constantFrom("get", "put"),
    first: fc.nat(1),
    required: fc.constantFrom(2, 3),
    primaries: fc.constantFrom(0, 2),
    down: fc.subarray(["n2"]),
  });
  const property = fc.property(shapes, events, ({ op, ...shape }, steps) => {
    const plan = { ...shape, ring, former, n: 3, timeoutMs: 60_000 };
    const expected: unknown[] = [];
    const respond = (context: RequestContext): void =>
      void expected.push([context.outcome, context.outcome === "met" ? answersOf(context) : context.replies]);
    const machine = requestMachine.provide({
      actions: {
        send: (_, { to }) => void expected.push(...to.map(({ node, partition }) => [node, partition, null, null])),
        respond: (_, { context }) => respond(context),
        repair: (_, { to, body }) => {
          for (const { node, partition } of to)
            expected.push([node, partition, stampOf(body), "value" in body ? body.value : null]);
        },
      },
    });
    const actor = createActor(machine, { input: { ...plan, op, req: (req += 1) } }).start();
    actor.send({ type: "begin" });
    requests.begin({ op, stamp: null, value: null } as RingRequest, plan, "c:1", ({ end, replies }) =>
      effects.push([end, replies]),
    );
    for (const { at, body, twist } of steps) {
      if (actor.getSnapshot().status !== "active") break;
      const asked = askedPlacements(actor.getSnapshot().context);
      const { node, partition } = asked[at % asked.length]!;
      const reply = { req, partition, body, incomplete: twist === 5 || undefined };
      actor.send(
        twist === 4 ? { type: "nodeGone", node, partitions: [partition] } : { type: "reply", from: node, ...reply },
      );
      if (twist === 4) requests.undelivered(node, [{ req, partition } as never]);
      else requests.receive(node, { type: "vnodeReply", ...reply });
    }
    const { status, context } = actor.getSnapshot();
    if (status === "done" && (op !== "get" || context.outcome !== "met")) respond(context);
    actor.stop();
    expect(effects.splice(0)).toEqual(expected);
  });
  fc.assert(property, { numRuns: 500 });
});

it("XState computes the steps of equal requests once, whatever their ids, values, stamps and timeouts", () => {
  const { requests } = supervisor();
  const transition = vi.spyOn(requestMachine, "transition");
  for (let req = 1; req <= 10; req += 1) {
    const plan = { ring, first: 0, n: 1, required: 1, primaries: 1, down: [], timeoutMs: req };
    const body = { kind: "found", value: Uint8Array.of(req), stamp: { ms: req, count: 0, writer: "c" } } as const;
    const ended = vi.fn();
    requests.begin({ op: "get" } as RingRequest, plan, "c:1", ended);
    requests.receive(ring.owners[0]!, { type: "vnodeReply", req, partition: 0, body });
    expect(ended.mock.calls).toMatchObject([[{ end: "met", replies: [{ body }] }]]);
  }
  expect(transition).toHaveBeenCalledTimes(2);
  transition.mockRestore();
});
