/**
 * The election of a leader: a candidate collects promises, then announces its epoch. PROTOCOL R3-R5, R11, R15.
 *
 *   election -> prepare -> prelead -> (leading)     a candidate
 *   prefollow -> (following)                        a member that has promised to follow a candidate
 *
 * guards.ts decides who may promise, and who may lead. services/consensus/election-queue.ts limits the elections that a node runs at a time.
 */
import * as effect from "./effects.ts";
import { on, peerSetup, promiseActions, refuseNewEpoch } from "./setup.ts";
import type { AnswerParams } from "./types.ts";
import { followOrRefuse, prepareRefusal, repeatPromise, roundTimeout, voteOrRefuse } from "./transitions.ts";

/** Waits for a random time, so that candidates seldom collide. Source: riak_ensemble "Election state". */
export const election = peerSetup.createStateConfig({
  description: "waits a random while",
  meta: { purpose: "The peer waits for a random time, so that two candidates seldom stand at once." },
  entry: ["drawJitter"],
  after: {
    electionTimeout: [
      {
        guard: "mayPrepare",
        target: "prepare",
        description: "Its random wait is over, so it stands for election and asks for votes.",
      },
      { guard: "isUntrusted", target: "exchange", description: "It lacks data, so it may not stand for election." },
      {
        target: "election",
        reenter: true,
        description: "The old leader's lease may still be valid, so it waits once more.",
      },
    ],
  },
  on: {
    prepare: voteOrRefuse("prefollow"),
    commit: followOrRefuse("following"),
  },
});

/** Has promised, and waits for the candidate's second phase. Source: riak_ensemble "Prefollow state". */
export const prefollow = peerSetup.createStateConfig({
  description: "has promised, awaits the new epoch",
  meta: { purpose: "The peer has voted for a candidate, and waits to hear that this one has won." },
  after: {
    prefollowTimeout: { target: "probe", description: "The candidate that it voted for has not come back in time." },
  },
  on: {
    newEpoch: [
      {
        guard: "isPromisedEpoch",
        target: "following",
        actions: ["acceptNewEpoch", { type: "answer", params: on<"newEpoch", AnswerParams>(effect.answerNewEpoch) }],
        description: "The candidate that it voted for has won, so it follows.",
      },
      {
        guard: "isStaleEpoch",
        actions: [refuseNewEpoch],
        description: "It refuses an epoch that is older than its promise.",
      },
      {
        target: "probe",
        actions: [refuseNewEpoch],
        description: "A candidate that it did not vote for has won, so it asks who leads.",
      },
    ],
    prepare: [
      repeatPromise,
      {
        guard: "mayPromise",
        target: "prefollow",
        reenter: true,
        actions: [...promiseActions],
        description: "A candidate asks in a still newer epoch, so it votes for that one.",
      },
      prepareRefusal,
    ],
  },
});

/** Phase one: asks for promises in a new epoch. Source: riak_ensemble "Prepare state". */
export const prepare = peerSetup.createStateConfig({
  description: "asks for promises",
  meta: { purpose: "The candidate asks the members for their votes: promises to ignore all older epochs." },
  entry: ["becomeCandidate", "saveRecord", "askPrepare"],
  exit: ["closeRound"],
  after: { quorumTimeout: roundTimeout },
  on: {
    quorumMet: [
      {
        guard: "mayLead",
        target: "prelead",
        actions: ["adoptNewestFact", "saveRecord"],
        description: "A majority has voted for it, so it announces the new epoch.",
      },
      {
        guard: "hasPromises",
        target: "probe",
        actions: ["adoptNewestFact", "saveRecord"],
        description: "It has the votes, but the replies show that it may not lead.",
      },
      {
        target: "probe",
        actions: ["noteProbedFacts"],
        description: "The members have changed, and too few of the new ones have voted for it.",
      },
    ],
    timeout: {
      target: "probe",
      actions: ["noteProbedFacts"],
      description: "No majority has voted for it, so it gives up.",
    },
  },
});

/** Phase two: announces that the epoch has begun. Source: riak_ensemble "Prelead state". */
export const prelead = peerSetup.createStateConfig({
  description: "announces the epoch",
  meta: { purpose: "The candidate has the votes, and tells the members that its epoch has begun." },
  entry: ["askNewEpoch"],
  exit: ["closeRound"],
  after: { quorumTimeout: roundTimeout },
  on: {
    quorumMet: { target: "leading", description: "A majority has accepted the new epoch, so it leads." },
    timeout: { target: "probe", description: "No majority has accepted the new epoch, so it gives up." },
  },
});
