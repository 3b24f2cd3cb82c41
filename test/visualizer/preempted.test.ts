/** XState's inspection events list preempted transitions too. Trace records must have only the executed ones. */
import { describe, expect, it } from "vitest";
import { type AnyActorRef, createActor, createMachine } from "xstate";
import { InspectedActors } from "#api/inspection/inspected-actors";
import type { TraceRecord } from "#protocol/trace";
import { Tracer } from "#services/runtime/tracer";
import { VirtualClock } from "#test/support/virtual-clock";

const machine = createMachine({
  initial: "both",
  states: {
    both: {
      type: "parallel",
      states: {
        left: { initial: "a", states: { a: { on: { QUIT: "#out", NEXT: "b" } }, b: {} } },
        right: { initial: "c", states: { c: { on: { QUIT: "d", NEXT: "d" } }, d: {} } },
      },
    },
    out: { id: "out" },
  },
});

function ofApplication(actor: AnyActorRef, type: string): TraceRecord[] {
  const records: TraceRecord[] = [];
  const actors = new InspectedActors({
    isReady: () => true,
    sendFrame: (frame) => void (frame.type === "records" && records.push(...frame.records)),
  });
  actors.follow(actor, {});
  actor.send({ type });
  actors.flush();
  return records;
}

function ofNode(actor: AnyActorRef, type: string): TraceRecord[] {
  const records: TraceRecord[] = [];
  const sink = (record: TraceRecord): void => void records.push(record);
  const tracer = new Tracer({ node: "n", boot: "b", clock: new VirtualClock(), sink, publish: () => undefined });
  tracer.follow("m:n", "m", actor, () => ({}));
  actor.send({ type });
  return records;
}

describe.each([
  ["an application", ofApplication],
  ["a node", ofNode],
])("the trace of %s", (_, trace) => {
  it.each([
    ["QUIT", ["both.left.a|QUIT|0"]],
    ["NEXT", ["both.left.a|NEXT|0", "both.right.c|NEXT|0"]],
  ])("has only the transitions that %s executes", (type, expected) => {
    expect(trace(createActor(machine).start(), type).flatMap(({ transitions }) => transitions)).toEqual(expected);
  });
});
