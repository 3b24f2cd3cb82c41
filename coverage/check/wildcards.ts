/** Deals with the event types that the search invents for wildcards, such as `item.anything` for `item.*`. */
import { type Chart, originalOf } from "../engine/chart.ts";
import { actionsAround, computingFunctions, partsOfGuard } from "../engine/functions.ts";
import type { Found } from "../infer/infer-model.ts";
import type { SourceFile } from "../infer/source-file.ts";
import { parseFunction } from "../engine/syntax.ts";
import type { Move } from "./moves.ts";
import { declaredFor, matches } from "../engine/declared.ts";
import { Inputs, sendable } from "../engine/inputs.ts";
import { defaultCase, formatStep } from "../engine/step.ts";

export const declaredEvents = (file: SourceFile): string[] =>
  [...(file.types?.().keys() ?? [])].filter((type) => sendable(type) === type);

/** Sends the declared types that match a wildcard in place of the invented one, with its payloads. */
export function withDeclaredEvents(found: Found, chart: Chart, declared: readonly string[]): Found {
  const descriptors = new Set(chart.transitions.map(({ event }) => event));
  const events = { ...found.model.events };
  const replaced = new Map<string, string>();
  for (const descriptor of descriptors) {
    const invented = sendable(descriptor);
    const real = declared.filter((type) => matches(descriptor, type));
    if (invented === null || descriptors.has(invented) || declared.includes(invented) || real[0] === undefined)
      continue;
    for (const type of real) events[type] = { [defaultCase]: {}, ...events[invented], ...events[type] };
    replaced.set(invented, real.find((type) => !descriptors.has(type)) ?? real[0]);
  }
  if (replaced.size === 0) return found;
  const inputs = new Inputs(chart, found.model);
  const renamed = (label: string): string => {
    const step = inputs.parse(label);
    const target = step.kind === "send" ? replaced.get(step.target) : undefined;
    return target === undefined ? label : formatStep({ ...step, target });
  };
  return {
    ...found,
    model: { ...found.model, events, internal: [...replaced.keys()] },
    routes: found.routes.map(({ start, labels }) => ({ start, labels: labels.map(renamed) })),
  };
}

/** Whether a move sends a type that no application may have, and that makes a difference. */
export function isInvented({ input, before, step }: Move, chart: Chart, declared: readonly string[]): boolean {
  if (input.kind !== "send" || declared.includes(input.type) || input.payloadCase.startsWith("from a rule"))
    return false;
  if (chart.transitions.some(({ event }) => event === input.type)) return false;
  if (declared.length > 0 || /Expected event/.test(step.error ?? "")) return true;
  if (!chart.transitions.some(({ event }) => sendable(event) === input.type)) return false;
  const machine = originalOf(chart);
  // A bare `*` is the usual trap for events that must never come.
  return declaredFor(chart, before, input.type).some(
    ({ id, event, definition }) =>
      event === "*" ||
      [
        ...partsOfGuard(chart.guardOf(id), machine),
        ...actionsAround(definition).flatMap((one) => computingFunctions(one, machine)),
      ].some((run) => /\b(event|throw)\b/.test(parseFunction(run)?.text ?? "")),
  );
}
