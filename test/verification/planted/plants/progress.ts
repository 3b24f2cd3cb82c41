/** Lagging members and full links: PROTOCOL R28 to R30. Ordinary seeds of the workload `load` find these, without a script. */
import type { FaultKind } from "#simulation/faults";
import { type Plant, seedsFrom } from "../plant.ts";

const followers = "services/consensus/progress/followers.ts";

export const under = (kind: FaultKind): Pick<Plant, "run" | "seeds"> => ({
  run: () => ({ nodes: 3, minutes: 0.03, workloads: ["load"], nemesis: [kind] }),
  seeds: seedsFrom(1, 30),
});

export const progress: readonly Plant[] = [
  {
    name: "R28 holes",
    what: "a follower reports that it has fetched the missed writes, without an exchange",
    edits: [
      [
        "services/consensus/progress/missed-writes.ts",
        "note(epoch: number, req: number): number {",
        "$& return ran(Number.MAX_SAFE_INTEGER);",
      ],
    ],
    ...under("shortOutage"),
    judge: "convergence",
  },
  {
    name: "R28 health",
    what: "neither a follower's lag nor its hung disk is reported",
    edits: [
      [followers, "lags(): FollowerLag[] {", "$& return ran([]);"],
      ["services/runtime/disk-watch.ts", "get hungMs(): number {", "$& return ran(0);"],
    ],
    ...under("longHang"),
    judge: "health",
  },
  {
    name: "R28 backlog",
    what: "a follower whose disk hangs gets every write",
    edits: [[followers, "admit(to: PeerId, req: number, object: StoredObject): boolean {", "$& return ran(true);"]],
    ...under("longHang"),
    judge: "queues",
  },
  {
    name: "R29",
    what: "a new leader that is far behind fetches everything itself",
    edits: [["services/consensus/transfer/sync-pace.ts", "done >= minFetches", "ran(false)"]],
    ...under("laggard"),
    judge: "load",
  },
  {
    name: "R30",
    what: "timeouts ignore the queues of full links",
    edits: [["services/runtime/link/link-delays.ts", "extensionMs(node?: NodeName): number {", "$& return ran(0);"]],
    ...under("fullLink"),
    judge: "load",
  },
];
