/** Lagging members and full links: PROTOCOL R28 to R30. Ordinary seeds of the workload `load` find these, without a script. */
import type { FaultKind } from "#simulation/faults";
import { type Plant, replace, type Replacement } from "../plant.ts";
import { firstSeeds } from "../script.ts";

/** Replaces one method or getter of an exported class by a constant. */
export function constant(module: string, name: string, member: string, result: unknown): Replacement {
  return replace<Record<string, new () => object>>(module, (original, ran) => {
    const Original = original[name] as new () => object;
    class Planted extends Original {}
    const planted = (): unknown => {
      ran();
      return result;
    };
    const isGetter = "get" in (Object.getOwnPropertyDescriptor(Original.prototype, member) ?? {});
    Object.defineProperty(Planted.prototype, member, isGetter ? { get: planted } : { value: planted });
    return { [name]: Planted };
  });
}

export const under = (kind: FaultKind): Pick<Plant, "run" | "seeds"> => ({
  run: () => ({ nodes: 3, minutes: 0.03, workloads: ["load"], nemesis: [kind] }),
  seeds: firstSeeds(30),
});

const followers = "#services/consensus/progress/followers";
const diskWatch = "#services/runtime/disk-watch";

export const progress: readonly Plant[] = [
  {
    name: "R28 holes",
    what: "a follower reports that it has fetched the missed writes, without an exchange",
    variant: [constant("#services/consensus/progress/missed-writes", "MissedWrites", "note", Number.MAX_SAFE_INTEGER)],
    ...under("shortOutage"),
    judge: "convergence",
  },
  {
    name: "R28 health",
    what: "neither a follower's lag nor its hung disk is reported",
    variant: [constant(followers, "Followers", "lags", []), constant(diskWatch, "DiskWatch", "hungMs", 0)],
    ...under("longHang"),
    judge: "health",
  },
  {
    name: "R28 backlog",
    what: "a follower whose disk hangs gets every write",
    variant: [constant(followers, "Followers", "admit", true)],
    ...under("longHang"),
    judge: "queues",
  },
  {
    name: "R29",
    what: "a new leader that is far behind fetches everything itself",
    variant: [constant("#services/consensus/transfer/sync-pace", "SyncPace", "isTooSlow", false)],
    ...under("laggard"),
    judge: "load",
  },
  {
    name: "R30",
    what: "timeouts ignore the queues of full links",
    variant: [constant("#services/runtime/link/link-delays", "LinkDelays", "extensionMs", 0)],
    ...under("fullLink"),
    judge: "load",
  },
];
