/** The model on which a machine is simulated while the search for its payloads still runs. */
import { runInThisContext } from "node:vm";
import { attempt } from "#coverage/engine/recording-proxy";
import type { AnyModel } from "#coverage/engine/model";
import type { LoadedModel } from "#coverage/project/load";
import { searchModel } from "#coverage/project/search";
import { literal, withText } from "#coverage/engine/values";

/** Returns what a search has found as source text, because a payload can hold functions and must reach another process. */
export function payloadsOf({ input, inputs, events, outcomes, waits, outsideGuards }: AnyModel): string {
  return attempt(() => literal({ input, inputs, events, outcomes, waits, outsideGuards })) ?? "";
}

/** @param payloads the result of `payloadsOf` for an earlier version of the file, or an empty text. */
export function provisionalModel(loaded: LoadedModel, payloads: string): AnyModel {
  const { model } = loaded;
  const kept = payloads === "" ? undefined : attempt(() => runInThisContext(`(${payloads})`) as object);
  if (kept !== undefined) return { ...model, ...withTexts(kept) };
  if (typeof model.machine.config.context !== "function") return model;
  // The search proposes an input before its first step. Its other proposals are not fit for use that early.
  const { input, inputs } = attempt(() => searchModel(loaded, { isOver: () => true }).model) ?? model;
  return { ...model, input: input as unknown, inputs };
}

/** Lets the page and a saved test print the functions within a value. */
function withTexts<T>(value: T): T {
  if (typeof value === "function") withText(value as () => unknown, () => String(value));
  else if (typeof value === "object" && value !== null) Object.values(value).forEach(withTexts);
  return value;
}
