/** Names transitions for people, as in `checking --done(fetchStatus)--> success [isPaid]`. */
import { guardName, type Chart, type TransitionInfo } from "./chart.ts";
import { parseFunction, readable } from "./syntax.ts";

const maxGuardLength = 60;

export function describeTransition(chart: Chart, transition: TransitionInfo): string {
  const { source, targets, guarded } = transition;
  const target = targets.length === 0 ? "(no target)" : targets.map((path) => path || "(root)").join(", ");
  return `${source || "(root)"} --${triggerOf(chart, transition)}--> ${target}${guarded ? ` [${guardOf(chart, transition)}]` : ""}`;
}

export function triggerOf({ actors }: Chart, { event, definition }: TransitionInfo): string {
  if (event === "") return "always";
  if (event.startsWith("xstate.done.state.")) return "done";
  if (event.startsWith("xstate.after."))
    return `after(${event.slice("xstate.after.".length, -definition.source.id.length - 1)})`;
  const [, kind = "snapshot", id] = /^xstate\.(?:(done|error)\.actor|snapshot)\.(.*)$/s.exec(event) ?? [];
  return id === undefined ? event : `${kind}(${actors.get(id) ?? id})`;
}

/** An anonymous guard is named by the start of its body. */
export function guardOf(chart: Chart, { id, guardText }: TransitionInfo): string {
  if (guardText !== "inline guard" || guardName(chart.guardOf(id)) !== "") return guardText;
  const parsed = parseFunction(chart.guardOf(id));
  const body = parsed === null ? guardText : readable(parsed.text.slice(parsed.tree.body.start, parsed.tree.body.end));
  return body.length > maxGuardLength ? `${body.slice(0, maxGuardLength)}…` : body;
}

/** Returns a function that replaces the transition ids in a message with their `names`. An id in quotes is code, and stays. */
export function withNames(names: Readonly<Record<string, string>> = {}): (text: string) => string {
  const ids = Object.keys(names).sort((a, b) => b.length - a.length);
  const escaped = ids.map((id) => id.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`));
  const pattern = new RegExp(String.raw`(?<=^| )(?:${escaped.join("|")})(?!\d)`, "g");
  return (text) => (ids.length === 0 ? text : text.replaceAll(pattern, (id) => names[id] ?? id));
}
