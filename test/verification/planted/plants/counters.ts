/** The counters of the workload `locks`, whose clients have wall clocks that are minutes apart. */
import { type Plant, seedsFrom } from "../plant.ts";

const lifeByClock: Plant = {
  name: "counter life",
  what: "a counter tells its receipts from those of a deleted one by wall time",
  edits: [["services/features/locks/counter.ts", "(life === undefined ?", "(ran(true) ?"]],
  run: () => ({ nodes: 3, minutes: 0.2, workloads: ["locks"], nemesis: [] }),
  seeds: seedsFrom(1, 8),
  judge: /in life \d+ of/,
};

export const counters = [lifeByClock];
