/**
 * The election of a leader: a candidate collects promises, then announces its epoch. PROTOCOL R3-R5, R11, R15.
 *
 *   election -> prepare -> prelead -> (leading)     a candidate
 *   prefollow -> (following)                        a member that has promised to follow a candidate
 *
 * guards.ts decides who may promise, and who may lead. services/consensus/election-queue.ts limits the elections that a node runs at a time.
 */
import * as effect from "./effects.ts";
import {
  acceptCommitActions,
  on,
  peerSetup,
  promiseActions,
  refuseCommit,
  refuseNewEpoch,
  refusePrepare,
  removal,
  repeatPromise,
} from "./setup.ts";
import type { AnswerParams } from "./types.ts";

/** Waits for a random time, so that candidates seldom collide. Source: riak_ensemble "Election state". */
export const election = peerSetup.createStateConfig({
  description: "waits a random while",
  entry: ["drawJitter"],
  after: {
    electionTimeout: [
      { guard: "mayPrepare", target: "prepare" },
      { guard: "isUntrusted", target: "exchange" },
      { target: "election", reenter: true },
    ],
  },
  on: {
    prepare: [
      repeatPromise,
      { guard: "mayPromise", target: "prefollow", actions: [...promiseActions] },
      { actions: [refusePrepare] },
    ],
    commit: [
      removal,
      { guard: "mayAcceptCommit", target: "following", actions: [...acceptCommitActions] },
      { actions: [refuseCommit] },
    ],
  },
});

/** Has promised, and waits for the candidate's second phase. Source: riak_ensemble "Prefollow state". */
export const prefollow = peerSetup.createStateConfig({
  description: "has promised, awaits the new epoch",
  after: { prefollowTimeout: { target: "probe" } },
  on: {
    newEpoch: [
      {
        guard: "isPromisedEpoch",
        target: "following",
        actions: ["acceptNewEpoch", { type: "answer", params: on<"newEpoch", AnswerParams>(effect.answerNewEpoch) }],
      },
      { guard: "isStaleEpoch", actions: [refuseNewEpoch] },
      { target: "probe", actions: [refuseNewEpoch] },
    ],
    prepare: [
      repeatPromise,
      { guard: "mayPromise", target: "prefollow", reenter: true, actions: [...promiseActions] },
      { actions: [refusePrepare] },
    ],
  },
});

/** Phase one: asks for promises in a new epoch. Source: riak_ensemble "Prepare state". */
export const prepare = peerSetup.createStateConfig({
  description: "asks for promises",
  entry: ["becomeCandidate", "saveRecord", "askPrepare"],
  exit: ["closeRound"],
  after: { quorumTimeout: { actions: ["giveUpRound"] } },
  on: {
    quorumMet: [
      { guard: "mayLead", target: "prelead", actions: ["adoptNewestFact", "saveRecord"] },
      { guard: "hasPromises", target: "probe", actions: ["adoptNewestFact", "saveRecord"] },
      { target: "probe", actions: ["noteProbedFacts"] },
    ],
    timeout: { target: "probe", actions: ["noteProbedFacts"] },
  },
});

/** Phase two: announces that the epoch has begun. Source: riak_ensemble "Prelead state". */
export const prelead = peerSetup.createStateConfig({
  description: "announces the epoch",
  entry: ["askNewEpoch"],
  exit: ["closeRound"],
  after: { quorumTimeout: { actions: ["giveUpRound"] } },
  on: { quorumMet: { target: "leading" }, timeout: { target: "probe" } },
});
