/** Says what a transition of the current chart does, in the words of a difference. */
import { type Chart, guardName, type TransitionInfo } from "../engine/chart.ts";
import { guardOf } from "../engine/transition-names.ts";
import { type Deviation, outcomeTrigger } from "../run/difference.ts";
import { quoted } from "../engine/values.ts";

function triggerOf({ actors }: Chart, { event, definition }: TransitionInfo): string {
  if (event === "") return "always";
  if (event.startsWith("xstate.done.state.")) return "onDone";
  if (event.startsWith("xstate.after.")) {
    const delay = event.slice("xstate.after.".length, -definition.source.id.length - 1);
    return `the timer ${Number.isNaN(Number(delay)) ? quoted(delay) : `of ${delay} ms`}`;
  }
  const [, kind = "snapshot", id] = /^xstate\.(?:(done|error)\.actor|snapshot)\.(.*)$/s.exec(event) ?? [];
  return id === undefined ? quoted(event) : outcomeTrigger(actors.get(id) ?? id, kind);
}

/** Names a transition by its trigger and its state, and by its position if it is one of several branches. */
export function stepOf(chart: Chart, transition: TransitionInfo | undefined): string {
  if (transition === undefined) return "the start";
  const { source, event, index } = transition;
  const isBranch = chart.byId.has(`${source}|${event}|1`);
  return `${triggerOf(chart, transition)}${source && ` in ${source}`}${isBranch ? ` (branch ${index + 1})` : ""}`;
}

export function newTransition(chart: Chart, transition: TransitionInfo): Deviation {
  const { id, source, targets, guarded, definition } = transition;
  const actions = definition.actions.map(guardName).filter((name) => name !== "");
  const stays = actions.length > 0 ? `runs ${actions.join(", ")}` : "is now handled";
  const effect = targets.length > 0 ? `goes to ${targets.map((path) => path || "(root)").join(" and ")}` : stays;
  const text = guarded ? `${effect} if ${guardOf(chart, transition)}` : effect;
  return {
    kind: "new",
    trigger: triggerOf(chart, transition),
    states: source === "" ? [] : [source],
    aspect: id,
    text,
  };
}
