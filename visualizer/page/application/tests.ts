/** Planned tests (`quorate coverage --report recording`), played step by step on their chart. */
import { computed, signal } from "@preact/signals";
import type { TraceRecord } from "#protocol/trace";
import { isMove } from "../../history/active-state.ts";
import type { ActorNow, LogEntry, PlannedStep, PlannedTests } from "../../history/stream.ts";
import { go, route } from "../state/route.ts";

/** The planned tests, or null if the page shows a cluster or a program. */
export const tests = signal<PlannedTests | null>(null);

/** The indexes of the current test and of its step, from 0. */
export const position = computed(() => {
  const list = tests.value?.list ?? [];
  // The first test often only starts the machine.
  const [test = 0, step = 0] = route.value.test?.split(".").map(Number) ?? [
    list.findIndex(({ steps }) => steps.length > 1),
  ];
  const at = within(test, list.length);
  return { test: at, step: within(step, list[at]?.steps.length ?? 0) };
});

function within(wanted: number, length: number): number {
  return Number.isInteger(wanted) ? Math.max(0, Math.min(wanted, length - 1)) : 0;
}

export function play(test: number, step: number): void {
  const list = tests.peek()?.list ?? [];
  const at = within(test, list.length);
  go({ test: `${at}.${within(step, list[at]?.steps.length ?? 0)}` }, true);
}

/** The actor's state at the current step of the test. */
export const played = computed<ActorNow | null>(() => {
  const { test, step: at } = position.value;
  const steps = tests.value?.list[test]?.steps ?? [];
  const step = steps[at];
  return step === undefined ? null : actorAfter(step, steps[at - 1], at);
});

type PlayedStep = Pick<PlannedStep, "event" | "states" | "taken">;

/** Returns an actor whose last step is this one, for charts that no trace drives. */
export function actorAfter(step: PlayedStep, before: Pick<PlayedStep, "states"> | undefined, at: number): ActorNow {
  const record: TraceRecord = {
    node: "now",
    boot: "",
    n: at,
    at: 0,
    actor: "test",
    machine: "",
    data: {},
    effects: [],
    cause: "",
    context: {},
    kind: at === 0 ? "snapshot" : "step",
    event: step.event,
    transitions: step.taken,
    before: (before ?? step).states,
    after: step.states,
  };
  const entry: LogEntry = { what: "record", serial: at, time: 0, record };
  const { node, actor, machine, context } = record;
  return { node, actor, machine, context, at: step.states, lastMove: isMove(record) ? entry : null, lastStep: entry };
}
