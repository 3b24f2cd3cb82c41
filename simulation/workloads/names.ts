/** The names of the workloads, in the order in which those of applications finish. */
export const workloadNames = [
  "keys",
  "sharers",
  "bank",
  "locks",
  "histories",
  "gateway",
  "actors",
  "ring",
  "handoff",
  "wipes",
  "expiry",
  "placement",
  "operator",
  "load",
  "survivors",
] as const;
export type WorkloadName = (typeof workloadNames)[number];
