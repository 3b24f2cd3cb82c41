/** What clients ask about a leader's quorum, and not about keys. */
import type { PeerId } from "#machines/protocol/identifiers";
import type { Electorate } from "#machines/protocol/quorum";
import { notLeaderAnyMore, unavailable } from "./results.ts";
import type { EpochChecks } from "./epoch-checks.ts";
import type { LeaderPorts } from "./leader-ports.ts";
import type { Operation } from "./operation.ts";
import type { QuorumRounds } from "./quorum-rounds.ts";

/** Source: riak_ensemble `count_quorum`: whoever answers in time counts, so it takes that time when somebody does not. */
export function countQuorum(
  operation: Operation,
  { clock, timeouts, self, sendCheck }: LeaderPorts,
  electorate: Electorate,
  rounds: QuorumRounds,
): void {
  const responders = new Set<PeerId>([self]);
  rounds.start({
    electorate: { ...electorate, required: "all" },
    countsSelf: true,
    deadline: Math.min(operation.deadline, clock.now() + timeouts().quorumTimeoutMs),
    retries: true,
    send: (to, req) => sendCheck(to, req),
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
  checks.ask((end) => {
    if (end === "stopped") return operation.respond(notLeaderAnyMore);
    return operation.respond(
      end === "met"
        ? { code: "ok", value: null, version: "", message: "" }
        : unavailable("no quorum answered the leader"),
    );
  });
}
