/** Plants of PROTOCOL R33: fixed members that run on another directory. */
import { type Plant, seedsFrom } from "../plant.ts";

const file = "services/cluster/identity/directories.ts";
const run: Plant["run"] = () => ({ nodes: 3, minutes: 0.03, workloads: ["wipes"], fixed: true });

export const identity: readonly Plant[] = [
  {
    name: "R33 empty",
    what: "an empty directory counts as the member that it has replaced",
    edits: [[file, ": lastOther > 0;", ": false;"]],
    run,
    seeds: seedsFrom(1, 24),
    judge: "durability",
  },
  {
    name: "R33 returned",
    what: "a directory that another one has replaced counts with what it had",
    edits: [[file, "hasRecord ? lastOther > 1 &&", "hasRecord ? false &&"]],
    run,
    seeds: seedsFrom(1, 24),
    judge: "durability",
  },
];
