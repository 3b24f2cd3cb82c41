/** A second copy of a machine, which sees altered environment variables. What differs in it is made from a secret. */
import type { Decisions } from "./chart.ts";
import type { Alteration } from "./environment.ts";
import type { AnyModel } from "./model.ts";
import { attempt } from "./recording-proxy.ts";
import type { Step } from "./world.ts";

export interface SecondRun {
  readonly model: AnyModel;
  /** Each step of the copy must run inside it. */
  readonly alteration: Alteration;
  /** Reports a path that the copy cannot take. `canFollow` says whether a copy with other alterations can. */
  readonly lose: (canFollow: (other: SecondRun) => boolean) => void;
}

/**
 * Takes a step of the second run over the transitions `taken` of the first. A guard that an altered value has turned
 * is stubbed. The result is undefined if the step fails, or goes elsewhere all the same.
 */
export function followed(taken: readonly string[], take: (stubs: Decisions) => Step | undefined): Step | undefined {
  const stubs: Record<string, boolean> = {};
  for (;;) {
    const step = attempt(() => take(stubs));
    if (step === undefined) return undefined;
    const differing = [...taken, ...step.taken].filter((id) => taken.includes(id) !== step.taken.includes(id));
    if (differing.length === 0) return step.error === null ? step : undefined;
    if (differing.every((id) => Object.hasOwn(stubs, id))) return undefined;
    for (const id of differing) stubs[id] = taken.includes(id);
  }
}
