/** What clients ask about a leader's quorum, and not about keys. */
import type { PeerId } from "#machines/protocol/identifiers";
import type { Electorate } from "#machines/protocol/quorum";
import { notLeaderAnyMore, unavailable } from "./answers.ts";
import type { EpochChecks } from "./epoch-checks.ts";
import type { LeaderPorts } from "./leader-ports.ts";
import type { Operation } from "./operation.ts";
import type { Rounds } from "./rounds.ts";

/** Source: riak_ensemble `count_quorum`: whoever answers in time counts, so it takes that time when somebody does not. */
export function countQuorum(
  operation: Operation,
  { clock, timeouts, self, sendCheck }: LeaderPorts,
  electorate: Electorate,
  rounds: Rounds,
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
      if (end === "stopped") return operation.answer(notLeaderAnyMore);
      const digits = new TextEncoder().encode(String(responders.size));
      return operation.answer({ code: "ok", value: digits, version: "", message: "" });
    },
  });
}

export function checkQuorum(operation: Operation, checks: EpochChecks): void {
  checks.ask((end) => {
    if (end === "stopped") return operation.answer(notLeaderAnyMore);
    return operation.answer(
      end === "met"
        ? { code: "ok", value: null, version: "", message: "" }
        : unavailable("no quorum answered the leader"),
    );
  });
}
