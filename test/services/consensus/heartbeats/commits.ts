import type { CarriedCommit } from "#services/consensus/heartbeats/commit-sums";

/** Returns a commit as a beat carries it. */
export const commitOf = (ensemble: string, epoch = 1): CarriedCommit => ({
  ensemble,
  leader: "n1",
  member: "n2",
  ballot: { epoch, seq: 1 },
});
