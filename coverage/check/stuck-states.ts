/** Finds a state that nothing leaves any more, while an ancestor or another region keeps the machine busy. */
import {
  activePaths,
  type Chart,
  guardName,
  originalOf,
  runTogether,
  type StateInfo,
  type TransitionInfo,
} from "../engine/chart.ts";
import { actionsAround, partsOfGuard } from "../engine/functions.ts";
import { parseFunction } from "../engine/syntax.ts";
import { Frontier } from "./frontier.ts";
import { isEqual } from "../engine/values.ts";
import type { World } from "../engine/world.ts";
import { backwards, type Searched } from "./goals.ts";
import { lineOf } from "./mistakes/parts.ts";
import { awaitsChild, type Symptom } from "./symptoms.ts";
import { assigns, mayMend } from "./placeholders.ts";

/** For each state of the chart, the way out is sought from so many snapshots, with these budgets for each. */
const limits = { snapshots: 3, steps: 200, size: 50_000 };

const isIn = ({ snapshot }: World, path: string): boolean => activePaths(snapshot.value).includes(path);
const isOneOff = ({ event }: TransitionInfo): boolean => /^xstate\.(after|\w+\.actor|snapshot)\./.test(event);

/** Lists the transitions with a target that a state and its ancestors have. */
function exitsOf({ transitions }: Chart, { node }: StateInfo): TransitionInfo[] {
  const line = lineOf(node);
  return transitions.filter(({ definition, targets }) => targets.length > 0 && line.includes(definition.source));
}

export function checkStuckStates(searched: Searched, isOver: () => boolean): void {
  const { moves, frontier, witnesses, judge } = searched;
  const { chart } = moves.graph;
  const visits = [...frontier.visits.values()];
  const spread = backwards(visits);
  /** The search cannot rule out that another payload, time or environment passes such a guard. */
  const mayPass = ({ id, guarded }: TransitionInfo): boolean =>
    !guarded ||
    judge.isOutside(chart.guardOf(id)) ||
    partsOfGuard(chart.guardOf(id), originalOf(chart)).some((run) =>
      /\b(event|Date|random)\b/.test(parseFunction(run)?.text ?? ""),
    );
  for (const state of chart.states.filter(({ type }) => type === "atomic")) {
    const { path } = state;
    const key = `dead end ${path}`;
    const exits = exitsOf(chart, state).filter(({ event }) => !event.startsWith("xstate.done.state."));
    const isBare = !chart.transitions.some(({ source }) => source === path);
    const own = exits.filter((one) => one.source === path || (isBare && one.source !== "" && isOneOff(one)));
    // A state that only an error leaves is meant to last.
    const isPassing = own.some(({ event }) => !event.startsWith("xstate.error."));
    const lasting = exits.filter((one) => !isOneOff(one));
    if (!isPassing || witnesses.faults.has(key) || lasting.some(mayPass) || isOver()) continue;
    const isWaiting = (world: World): boolean =>
      exits.some((one) => awaitsChild(one, world) || world.timers.some(({ event }) => event.type === one.event));
    const free = spread(visits.filter(({ world }) => !isIn(world, path) || isWaiting(world)));
    const stuck = visits
      .filter((visit) => !free.has(visit) && visit.world.snapshot.status === "active")
      .slice(0, limits.snapshots)
      .find(({ world }) => staysIn(path, world, lasting, searched));
    if (stuck === undefined) continue;
    const symptomOf = (world: World): Symptom => ({
      kind: "dead-end",
      key,
      message: `the machine is stuck in "${path}": it still handles events, but none of them leads out of that state`,
      subject: { state: path },
      doubts: ["the rest of the machine goes on, so it may be an intended end"],
      isAdvisory: true,
      world,
    });
    const place = frontier.keyOf(stuck.world);
    witnesses.offer(stuck, symptomOf(stuck.world), ({ step }) =>
      step.error === null && frontier.keyOf(step.world) === place ? symptomOf(step.world) : undefined,
    );
  }
}

/** @param guarded the ways out that events can still try, all of which have a guard */
function staysIn(
  path: string,
  start: World,
  guarded: readonly TransitionInfo[],
  { model, moves, judge }: Searched,
): boolean {
  const { chart, stepper } = moves.graph;
  const fields = [...judge.readByGuards(start, guarded).fields];
  const valuesIn = ({ snapshot }: World): unknown[] =>
    fields.map((field) => Reflect.get(snapshot.context as object, field));
  // A state that does work of its own until a guard passes is not stuck.
  const isProgress = (id: string): boolean =>
    guarded.some((one) => one.id === id) || (guarded.length > 0 && chart.byId.get(id)?.source === path);
  const frontier = new Frontier(moves.graph, model);
  const limit = stepper.count + limits.steps;
  const isSpent = moves.budget(limits.size);
  let isBusy = false;
  frontier.add({ world: start, parent: null, label: "" });
  for (let from = frontier.take(); from !== undefined; from = frontier.take()) {
    // An endless counter elsewhere must not hide the state, unless a transition elsewhere may open a guard.
    if (stepper.count >= limit || isSpent())
      return guarded.length === 0 || (fields.length > 0 && !mayAssign(chart, path, fields));
    from.next = [];
    for (const { step, input } of moves.from(from.world)) {
      if (step.error !== null) continue;
      if (!isIn(step.world, path) || step.taken.some(isProgress) || !isEqual(valuesIn(start), valuesIn(step.world)))
        return false;
      isBusy ||= step.taken.length > 0;
      frontier.add({ world: step.world, parent: from, label: input.label });
    }
  }
  return isBusy && !mayAssign(chart, path, fields);
}

/** Whether an action that can run while a state stays active names one of these fields, or is provided later. */
function mayAssign(chart: Chart, path: string, fields: readonly string[]): boolean {
  const machine = originalOf(chart);
  const node = chart.states.find((state) => state.path === path)?.node ?? chart.machine.root;
  return chart.transitions
    .filter(({ source, definition }) => source !== path && runTogether(definition.source, node))
    .flatMap(({ definition }) => actionsAround(definition))
    .some(
      (action) =>
        fields.some((field) => assigns(action, field, machine)) ||
        (guardName(action) !== "" && fields.length > 0 && mayMend(guardName(action), fields, machine)),
    );
}
