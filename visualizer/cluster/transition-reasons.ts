/** Says in plain words why a peer has changed its state. Each reason is a clause that can follow "as" or a colon. */

const outside = "the members have changed, and it is none of them any more";
const newerEpoch = "another member had begun a newer election";

/** A key is the label of a transition, alone or with its guard. The state that it leaves can precede it. */
const reasons: Readonly<Record<string, string>> = {
  "after drainTimeout": outside,
  "after electionTimeout": "nobody else had come forward while it waited",
  "after electionTimeout [isUntrusted]": "it lacks data, and so may not lead",
  "after followerTimeout": "it had heard nothing from the leader for as long as a follower waits",
  "after pendingTimeout": "no leader had made it a member while it waited",
  "after prefollowTimeout": "the candidate that it had promised did not come back",
  "after probeDelay": "it was time to look for a leader again",
  "always [isOutside]": outside,
  "always [isPending]": "it is not a member yet",
  "always [isRemoved]": outside,
  backendReset: "its storage was reset",
  commit: "it had received a leader's heartbeat",
  "commit [isHigherCommit]": "it had heard from a newer leader",
  drained: outside,
  exchangeComplete: "its data is as new as a trusted quorum's",
  exchangeFailed: "it could not compare with a trusted quorum",
  handover: "the leader handed over",
  higherEpochSeen: newerEpoch,
  leaderGone: "it had found that nobody is there to answer for the leader",
  leaseLost: "its lease had run out, and no quorum confirmed it",
  newEpoch: "the candidate that it had voted for had won",
  "newEpoch [else]": "another candidate had won than the one that it had voted for",
  prepare: "it had voted for another candidate in a newer election",
  "prelead: quorumMet": "a quorum accepted the new epoch",
  "prepare: quorumMet": "a quorum promised",
  "prepare: quorumMet [else]": "the members have changed, and too few of the new ones had promised",
  "prepare: quorumMet [hasPromises]": "the answers showed that it may not lead",
  quorumMet: "a quorum answered and named no leader",
  "quorumMet [hasLeader]": "a quorum answered and named a leader",
  "quorumMet [hasLostTrust]": "it lacks data, and found no leader to copy from",
  "quorumMet [isOutsider]": "a quorum answered that it is not a member",
  ready: "it had read its disk",
  removed: outside,
  repairComplete: "it had finished checking its stored data",
  stepDown: "it was asked to step down",
  stop: "its node had stopped it",
  timeout: "too few members had agreed or could be reached",
  treeCorrupted: "it had found damage in its stored data",
};

/** @param from the top-level state that the peer leaves. @returns undefined for an event of another release. */
export function reasonFor(from: string, label: string, guard: string): string | undefined {
  const keys = [`${from}: ${label} [${guard}]`, `${from}: ${label}`, `${label} [${guard}]`, label];
  return reasons[keys.find((key) => Object.hasOwn(reasons, key)) ?? ""];
}
