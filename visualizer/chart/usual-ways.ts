/** The overviews of a cluster's three charts draw only the usual ways, each with what makes a node take it. */
import type { ChartDefinition } from "./definition.ts";

/** The words of each machine's arrows, by their ids. */
const usualWays: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  peer: {
    "setup->probe": "loaded",
    "following->probe": "no heartbeat",
    "probe->election": "none found",
    "probe->following": "leader found",
    "election->prepare": "its turn",
    "election->prefollow": "gives vote",
    "prepare->prelead": "majority",
    "prefollow->following": "new epoch",
    "prelead->leading": "accepted",
    "leading->probe": "steps down",
    "leading->stopped": "removed",
    "probe->pending": "newcomer",
    "pending->following": "admitted",
    // The ways into these two states are left out, because with them no words fit on a small screen.
    "repair->probe": "damage mended",
    "exchange->probe": "lost data copied",
  },
  exchange: {
    "asking->verifying": "allowed",
    "asking->failed": "timeout",
    "verifying->choosing": "intact",
    "choosing->comparing": "next peer",
    "comparing->pulling": "keys differ",
    "pulling->comparing": "stored",
    "comparing->choosing": "equal",
    "choosing->complete": "no peer left",
    "choosing->deleting": "surplus keys",
    "deleting->complete": "deleted",
    "*->corrupted": "damage",
  },
  manager: {
    "loading->disabled": "empty disk",
    "loading->enabled": "restart",
    "loading->forming": "first start",
    "forming->enabled": "formed",
    "disabled->joining": "join",
    "disabled->enabling": "create",
    "enabling->enabled": "created",
    "joining->enabled": "admitted",
    "enabled->leaving": "removal",
    "leaving->removed": "peers moved",
    "*->stopped": "stop",
  },
};

/** Returns undefined for any other machine, and for a release of it with a state that no usual way touches. */
export function usualWaysOf({ id, children }: ChartDefinition): Readonly<Record<string, string>> | undefined {
  const ways = Object.hasOwn(usualWays, id) ? usualWays[id] : undefined;
  const ends = Object.keys(ways ?? {}).flatMap((way) => way.split("->"));
  return children.every((state) => ends.includes(state)) ? ways : undefined;
}
