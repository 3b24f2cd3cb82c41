/**
 * Draws the charts of a family whose timers are dates. Each step sends at most one event, so that no actor gets
 * simultaneous messages from two others, whose order the law leaves open.
 */
import fc from "fast-check";
import { type AnyStateMachine, enqueueActions, spawnChild } from "xstate";
import { at, eventTime } from "#api/actors";
import { machineOf } from "../support.ts";

export const hour = 3_600_000;
/** An actor with a longer log answers no child, which ends every exchange. */
const maxAnswers = 8;

interface Reaction {
  /** The receiver of an event: the parent, the child with this number, or nobody. */
  readonly tells: "parent" | number | undefined;
  readonly target: number | undefined;
}

interface Timer extends Reaction {
  readonly from: "input" | "event" | "eventTime";
  readonly hours: number;
}

interface State {
  readonly timers: readonly Timer[];
  readonly ASK: Reaction;
  readonly BID: Reaction;
  readonly NEWS: Reaction;
  readonly done: Reaction;
}

/** A child is spawned, or invoked by the machine or by the state with this number. */
type Starter = "spawn" | "machine" | number;

export interface Chart {
  /** A final state follows these. */
  readonly states: readonly State[];
  readonly children: readonly { readonly by: Starter; readonly chart: Chart }[];
}

export interface Context {
  /** The name of the parent, with one more digit. */
  readonly name: string;
  readonly input: number;
  readonly event: number;
  readonly log: readonly (readonly [type: string, time: number])[];
}

const reaction = {
  tells: fc.constantFrom<Reaction["tells"]>(undefined, "parent", "parent", 0, 1),
  target: fc.constantFrom(undefined, 0, 1, 1, 2, 3),
};
const timer = fc.record({
  ...reaction,
  from: fc.constantFrom("input", "event", "eventTime"),
  hours: fc.integer({ min: -1, max: 6 }),
});
const state: fc.Arbitrary<State> = fc.record({
  timers: fc.array(timer, { maxLength: 2 }),
  ASK: fc.record(reaction),
  BID: fc.record(reaction),
  NEWS: fc.record(reaction),
  done: fc.record(reaction),
});

function chartAt(level: number): fc.Arbitrary<Chart> {
  const states = fc.array(state, { minLength: 3, maxLength: 3 });
  if (level === 2) return fc.record({ states, children: fc.constant([]) });
  const child = fc.record({ by: fc.constantFrom<Starter>("spawn", "machine", 0, 1), chart: chartAt(level + 1) });
  return fc.record({ states, children: fc.array(child, { minLength: 1 - level, maxLength: 2 - level }) });
}

export const charts = chartAt(0);

/** A target before `firstTarget` is left out, so that only an event from above can begin a loop. */
function transitionOf({ children }: Chart, name: string, { tells, target }: Reaction, firstTarget: number): object {
  const child = typeof tells === "number" && children.length > 0 ? name + (tells % children.length) : undefined;
  const hasTarget = child === undefined && target !== undefined && target >= firstTarget;
  const isEnd = hasTarget && target === 3;
  const actions = enqueueActions(({ context, event, enqueue, self }) => {
    const { log, event: lastDate } = context as Context;
    const date = (event as { date?: number }).date ?? lastDate;
    const isFromAbove = firstTarget === 0;
    enqueue.assign({ event: date, log: [...log, [event.type, eventTime()]] });
    if (tells === "parent" && name.length > 1 && !isEnd) enqueue.sendParent({ type: "NEWS", date });
    if (child === undefined || self.getSnapshot().children[child] === undefined) return;
    if (isFromAbove || log.length < maxAnswers) enqueue.sendTo(child, isFromAbove ? event : { type: "ASK", date });
  });
  return { actions, ...(hasTarget && { target: `s${target}`, reenter: true }) };
}

export function machineFrom(chart: Chart, name = "m"): AnyStateMachine {
  const children = chart.children.map((child, n) => ({ ...child, id: name + n }));
  const input = ({ context }: { context: object }): number => (context as Context).input;
  const startedBy = (starter: Starter) =>
    children.filter(({ by }) => by === starter).map(({ id }) => ({ id, src: id, input }));
  const delays: Record<string, unknown> = {};
  const states: Record<string, object> = { s3: { type: "final" } };
  // The dates of the second branch lie between those of the first, so that few families have simultaneous cousins.
  const offsetMs = name.startsWith("m1") ? 1000 : 0;
  for (const [n, { timers, ASK, BID, NEWS, done }] of chart.states.entries()) {
    const after: Record<string, object> = {};
    for (const [k, one] of timers.entries()) {
      const base = (context: Context): number => (one.from === "eventTime" ? eventTime() : context[one.from]);
      delays[`d${n}${k}`] = at(({ context }: { context: Context }) => base(context) + one.hours * hour + offsetMs);
      after[`d${n}${k}`] = transitionOf(chart, name, one, n + 1);
    }
    const on = {
      ASK: transitionOf(chart, name, ASK, 0),
      BID: transitionOf(chart, name, BID, 0),
      NEWS: transitionOf(chart, name, NEWS, n + 1),
      "xstate.done.actor.*": transitionOf(chart, name, done, n + 1),
    };
    states[`s${n}`] = { after, on, invoke: startedBy(n) };
  }
  const config = {
    context: (args: { input: number }): Context => ({ name, input: args.input, event: eventTime(), log: [] }),
    entry: startedBy("spawn").map(({ id }) => spawnChild(id, { id, input })),
    invoke: startedBy("machine"),
    initial: "s0",
    states,
  };
  const actors = Object.fromEntries(children.map((child) => [child.id, machineFrom(child.chart, child.id)]));
  return machineOf(config, { actors, delays });
}
