/** The calls of `client.admin` that only the command line uses. They are no part of the public API. */
import { invariant } from "#common/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { ClusterPlan } from "../cluster/placement/plan.ts";
import type { AdminClient, CallOptions } from "../types/public-types.ts";

export interface PlacementCommands {
  /** Makes a pinned ensemble want the members that it has. */
  accept(ensemble: EnsembleName, options?: CallOptions): Promise<void>;
  setPaused(isPaused: boolean, options?: CallOptions): Promise<void>;
  plan(options?: CallOptions): Promise<ClusterPlan>;
}

/** A registered symbol, because the command line's bundle and the library each have a copy of this module. */
export const placementCommandsKey: unique symbol = Symbol.for("quorate.placementCommands");

export function placementCommandsOf(admin: AdminClient): PlacementCommands {
  const commands = (admin as { readonly [placementCommandsKey]?: PlacementCommands })[placementCommandsKey];
  invariant(commands !== undefined, "the admin calls of a client include those of placement");
  return commands;
}
