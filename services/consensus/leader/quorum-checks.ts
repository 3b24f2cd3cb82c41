/** The operations that report on a leader's quorum instead of a key: `pingQuorum`, `checkQuorum` and `countQuorum`. */
import type { PeerId } from "#protocol/identifiers";
import type { Electorate } from "#protocol/consensus/quorum";
import { notLeaderAnyMore, unavailable } from "./results.ts";
import type { EpochChecks } from "./epoch-checks.ts";
import type { LeaderPorts } from "./leader-ports.ts";
import type { Operation } from "./operation.ts";
import type { QuorumRounds } from "./quorum-rounds.ts";

/**
 * Counts the members that reply within the quorum timeout. If one is down, the call takes the whole timeout. Source: riak_ensemble `count_quorum`.
 */
export function countQuorum(
  operation: Operation,
  { clock, timeouts, self, messages }: LeaderPorts,
  electorate: Electorate,
  rounds: QuorumRounds,
): void {
  const responders = new Set<PeerId>([self]);
  rounds.start({
    electorate: { ...electorate, required: "all" },
    countsSelf: true,
    deadline: Math.min(operation.deadline, clock.now() + timeouts().quorumTimeoutMs),
    retries: true,
    send: messages.sendCheck,
    isVote: (body) => body.kind === "ok",
    onReply: (from) => void responders.add(from),
    ended: (end) => {
      if (end === "stopped") return operation.respond(notLeaderAnyMore);
      const digits = new TextEncoder().encode(String(responders.size));
      return operation.respond({ code: "ok", value: digits, version: "", message: "" });
    },
  });
}

export function checkQuorum(operation: Operation, checks: EpochChecks): void {
  checks.request((end) => {
    if (end === "stopped") return operation.respond(notLeaderAnyMore);
    return operation.respond(
      end === "quorum"
        ? { code: "ok", value: null, version: "", message: "" }
        : unavailable("no quorum answered the leader"),
    );
  });
}
