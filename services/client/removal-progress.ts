/** Tells from a survey of all ensembles whether the removal of a node is moving its peers, so that the default timeout can begin again. */
import type { PeerState } from "#machines/peer/machine";
import { type EnsembleName, type NodeName, nodeOf } from "#protocol/identifiers";
import { isMember } from "#protocol/consensus/fact";
import { statusesOf, type SurveyReplies } from "../rpc/discovery/discovery.ts";

/** The ensembles of which `node` is a member, according to any of their peers. */
export function ensemblesOn(replies: SurveyReplies, node: NodeName): ReadonlySet<EnsembleName> {
  const holders = [...statusesOf(replies)].filter(({ views }) => views.flat().some((peer) => nodeOf(peer) === node));
  return new Set(holders.map(({ ensemble }) => ensemble));
}

/** Whether a new member of one of these ensembles follows its leader, and so copies the data. */
export function isCopying(replies: SurveyReplies, ensembles: ReadonlySet<EnsembleName>): boolean {
  return [...statusesOf(replies)].some(
    ({ ensemble, peer, state, views }) =>
      ensembles.has(ensemble) && state === ("following" satisfies PeerState) && !isMember(peer, views.slice(-1)),
  );
}
