/** The transitions that several states of the peer share. */
import {
  acceptCommitActions,
  answerCommit,
  answerPromise,
  promiseActions,
  refuseCommit,
  refusePrepare,
} from "./setup.ts";

export const repeatPromise = {
  guard: "isRepeatedPromise",
  actions: [answerPromise],
  description: "The same candidate asks again, so it repeats its promise.",
} as const;

/** A removed peer acknowledges the commit before it stops, so that the leader does not repeat it. */
export const removal = {
  guard: "isRemoval",
  actions: ["acceptCommit", "saveRecord", answerCommit, "raiseRemoved"],
  description: "The leader says that it is no longer a member.",
} as const;

export const prepareRefusal = {
  actions: [refusePrepare],
  description: "It refuses to vote: the epoch is not new, or another leader's lease still binds it.",
} as const;

export const commitRefusal = { actions: [refuseCommit], description: "It refuses an outdated heartbeat." } as const;

export const roundTimeout = { actions: ["giveUpRound"], description: "The time for replies is up." } as const;

/** Returns the transitions for a candidate's `prepare`. `target` is the path to `prefollow`. */
export const voteOrRefuse = (target: string) =>
  [
    repeatPromise,
    {
      guard: "mayPromise",
      target,
      actions: [...promiseActions],
      description: "A candidate asks for its vote in a newer epoch, so it promises to follow.",
    },
    prepareRefusal,
  ] as const;

/** Returns the transitions for a leader's `commit`. `target` is the path to `following`. */
export const followOrRefuse = (target: string) =>
  [
    removal,
    {
      guard: "mayAcceptCommit",
      target,
      actions: [...acceptCommitActions],
      description: "A leader's heartbeat has arrived, so it follows that leader.",
    },
    commitRefusal,
  ] as const;
