/** Makes up for what nodes of earlier releases do not report. */
import type { Finding, Findings } from "#protocol/cluster/health";
import type { Versions } from "#protocol/cluster/features";
import type { Located } from "#protocol/messages";

/** A node up to 0.9.0 recovers an ensemble from its own copy alone. */
export function mergesSurvivors(versions: Versions | null | undefined): boolean {
  return !/^(?:0\.\d\.|$)/.test(versions?.release ?? "");
}

/**
 * Nodes of earlier releases send no list. Their states stand in for it, so that a rolling upgrade can wait for the
 * verdict.
 */
export function findingsOfEarlierRelease({ node, peers, ring }: Located): Findings {
  const problems = peers.flatMap(({ ensemble, state, trusted }): Finding[] => {
    const follows = /^(?:leading|following)/.test(state);
    const text = follows ? "does not have all data yet" : `does not follow the leader (${state})`;
    return follows && trusted ? [] : [{ kind: "member-not-ready", ensemble, message: `${ensemble} ${text}` }];
  });
  if (ring?.state === "loading" || ring?.state === "refilling")
    problems.push({ kind: "ring-not-ready", message: `its part of the ring is still ${ring.state}` });
  const message = `${node} runs an earlier release, which reports only the states of its replicas`;
  return { problems, warnings: [{ kind: "earlier-release", message }] };
}
