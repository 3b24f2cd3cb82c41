/** Words an election that the server has told: its cause, and each state change of the winning peer. */
import type { ChartTransition } from "../chart/definition.ts";
import type { Election } from "../episodes/chronicle-view.ts";
import { beginsWay, type Episode, textsIn } from "../episodes/episode.ts";
import { isAbdication, placeOf } from "../history/active-state.ts";
import type { LogEntry } from "../history/stream.ts";
import { reasonFor } from "./transition-reasons.ts";

export interface ExplanationLine {
  /** The serial of its moment, if it has one. */
  readonly serial?: number;
  readonly text: string;
  /** `end`: the end of the previous leadership. `way`: a state change of the candidate. `lead`: the candidate became leader. */
  readonly part: "end" | "way" | "lead";
  /** How long the candidate was in the state that this line leaves. Absent if its previous move is not among the lines. */
  readonly durationMs?: number;
}

export type FindTransition = (machine: string, id: string) => ChartTransition | undefined;

/** @param episode its steps, if the server has them. */
export function explainElection(
  { fault, account, previous }: Election,
  episode: Episode | undefined,
  find: FindTransition,
): ExplanationLine[] {
  const steps = episode?.steps ?? [];
  const way = steps.filter(({ record }) => record.actor === episode?.end.record.actor);
  const own = steps.filter((step) => step.record.node === previous && isAbdication(step.record) && !way.includes(step));
  const lines: ExplanationLine[] = [
    ...(fault === undefined ? [] : [{ serial: fault.serial, part: "end", text: fault.sentence } as const]),
    { part: "end", text: account },
    ...own.map((step): ExplanationLine => ({ serial: step.serial, part: "end", text: describeStep(step, find) })),
  ];
  if (way[0] === undefined)
    lines.push({ part: "end", text: "The inspector has not seen its steps, or has them no longer." });
  else if (!beginsWay(way[0])) lines.push({ part: "end", text: "The inspector has not seen its first steps." });
  for (const [at, step] of way.entries())
    lines.push({
      serial: step.serial,
      part: at === way.length - 1 ? "lead" : "way",
      text: describeStep(step, find),
      ...(at > 0 && { durationMs: step.record.at - way[at - 1]!.record.at }),
    });
  return lines;
}

function describeStep({ record }: LogEntry, find: FindTransition): string {
  const { node, machine, transitions, event, before, after, data } = record;
  const transition = find(machine, transitions[0] ?? "");
  const label = transition?.label ?? event;
  const reason = reasonFor(placeOf(before), label, transition?.guard ?? "") ?? `the event "${label}" had occurred`;
  const replies = textsIn(data["replies"]);
  const [sender] = textsIn([data["from"]]);
  const source = replies.length > 0 ? ` (answers: ${replies.join(", ")})` : sender ? `, sent by ${sender}` : "";
  return `${node}: ${placeOf(before)} → ${placeOf(after)}, as ${reason}${source}.`;
}
