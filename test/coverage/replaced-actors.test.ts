/** A trace in which an actor takes over the id of another conforms. */
import { expect, it } from "vitest";
import { createActor, createMachine } from "xstate";
import { systemClock } from "#api/wiring/system-ports";
import { checkConformance } from "#coverage/record/conformance";
import type { TraceRecord } from "#protocol/trace";
import { Tracer } from "#services/runtime/tracer";

const job = createMachine({
  initial: "a",
  states: { a: { on: { next: "b" } }, b: { on: { next: "c" } }, c: { on: { next: "d" } }, d: { type: "final" } },
});

function tracing() {
  const records: TraceRecord[] = [];
  const sink = (record: TraceRecord): void => void records.push(record);
  const tracer = new Tracer({ node: "n1", boot: "1", clock: systemClock, sink, publish: () => undefined });
  const start = () => {
    const actor = createActor(job);
    const unfollow = tracer.follow("job:1", "job", actor, () => ({}));
    actor.start();
    return { next: () => actor.send({ type: "next" }), unfollow };
  };
  return { records, start };
}

// Each letter is the state in which a step begins.
it.each([
  ["a successor of a finished actor", "abcab", []],
  ["a successor of an actor that finishes later", "abacb", []],
  ["three actors that overlap", "ababaccb", []],
  ["a return to the initial state", "ababc", [2]],
  ["a successor that skips the initial state", "abcb", [3]],
  ["a further step of a finished predecessor", "abacc", [4]],
])("judges %s", (_, states, faults) => {
  const { records, start } = tracing();
  const { next } = start();
  for (let step = 0; step < 3; step += 1) next();
  const trace = states.split("").map((state, n) => ({ ...records.find(({ before }) => before[0] === state)!, n }));
  expect(checkConformance(trace, { job }).faults.map(({ record }) => record.n)).toEqual(faults);
});

it("ends the trace of an actor when another takes its id", () => {
  const { records, start } = tracing();
  const first = start();
  first.next();
  const second = start();
  first.next();
  first.unfollow();
  second.next();
  expect(records.map(({ kind, after }) => `${kind} ${after[0]}`)).toEqual(["step b", "stopped b", "step b"]);
});
