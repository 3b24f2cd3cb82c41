/** Routes: XState 5.28 and later enter a state that has `route` and an id for the event `{ type: "xstate.route", to: "#ID" }`. */
import type { Chart } from "./chart.ts";

export const routeEvent = "xstate.route";

/** Returns a payload case for each routable state, named by its id, and one that names no state. Without routes there are none. */
export function routeCases({ transitions }: Chart): Record<string, { readonly to: string }> {
  const ids = transitions
    .filter(({ event }) => event === routeEvent)
    .flatMap(({ definition }) => definition.target ?? [])
    .map(({ id }) => id);
  if (ids.length === 0) return {};
  return Object.fromEntries([["nowhere", { to: "#" }], ...ids.map((id) => [id, { to: `#${id}` }] as const)]);
}
