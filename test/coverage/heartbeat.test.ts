/** docs/reference/GENERATED_TESTS.md, "Code that does not return": the command's own long work is not taken for a hang. */
import { expect, it } from "vitest";
import { defineModel } from "#coverage/coverage";
import { mutate } from "#coverage/mutate/mutate";
import { planWithSearch } from "#coverage/check/plan-tests";
import { heartbeats } from "#coverage/engine/heartbeat";
import { machineOf } from "./chart-source.ts";

it("the search of xstate/graph for `--mutate` beats while it runs the model's code", () => {
  const counter =
    "{ context: { n: 0 }, on: { add: { actions: assign({ n: ({ context }) => (context.n + 1) % 30 }) } } }";
  const callsPerBeat = new Map<number, number>();
  const abstract = (context: unknown): unknown => {
    const beat = Atomics.load(heartbeats, 0);
    callsPerBeat.set(beat, (callsPerBeat.get(beat) ?? 0) + 1);
    return context;
  };
  const model = defineModel(machineOf(counter), { abstract });
  mutate(model, planWithSearch(model));
  expect(Math.max(...callsPerBeat.values())).toBeLessThan(10);
});
