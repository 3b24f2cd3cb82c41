/** Makes an episode of the stored history of a durable actor, which has events and states but no transitions. */
import type { StepView } from "../cluster/actor-views.ts";
import type { LogEntry } from "../history/stream.ts";
import { countText, type Episode } from "./episode.ts";

/** The oldest entry gives only the state to start from. @returns undefined if no step follows it. */
export function storedEpisode(id: string, history: readonly StepView[]): Episode | undefined {
  const taken = history.filter(({ dropReason }) => dropReason === undefined);
  const states = taken.map(({ paths }) => paths.filter((path) => !paths.some((other) => other.startsWith(`${path}.`))));
  const steps = taken.slice(1).map(({ step, atMs, event }, at): LogEntry => ({
    what: "record",
    serial: step,
    time: atMs,
    record: {
      node: id,
      boot: "",
      n: step,
      at: atMs,
      actor: id,
      machine: "",
      kind: "step",
      event,
      data: {},
      transitions: [],
      effects: [],
      cause: "",
      context: {},
      before: states[at] ?? [],
      after: states[at + 1] ?? [],
    },
  }));
  const end = steps.at(-1);
  const title = `${countText(steps.length, "step")} of ${id}`;
  return end && { kind: "log", end, steps, title, sentence: `${title}, from its stored history.` };
}
