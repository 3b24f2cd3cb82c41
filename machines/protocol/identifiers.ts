/**
 * Names. A cluster, a node and an ensemble are named by people; a peer is named by the node that holds it.
 *
 * A `PeerId` is the node's name, optionally followed by `#` and an incarnation: `n1`, `n1#7`. Inside one ensemble a node
 * holds at most one peer, so a view is a list of peer ids. Source: riak_ensemble `peer_id()`.
 */

export type NodeName = string;
export type EnsembleName = string;
export type PeerId = string;

/** The longest name of a cluster, node or ensemble, in characters (all ASCII, so also in bytes). */
export const maxNameLength = 64;

const namePattern = /^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$/;
const peerPattern = /^[A-Za-z0-9][A-Za-z0-9_-]{0,63}(#[0-9a-z]{1,16})?$/;

/** Whether `value` may name a cluster, a node or an ensemble: letters, digits, `-` and `_`, at most 64, a letter or digit first. */
export function isName(value: unknown): value is string {
  return typeof value === "string" && namePattern.test(value);
}

/** Whose requests these are, when neither the client nor the permissions of the NATS server say so. */
export const anyUser = "any";
/** The user of all nodes. No client may have it. */
export const nodesUser = "nodes";

export function isPeerId(value: unknown): value is PeerId {
  return typeof value === "string" && peerPattern.test(value);
}

/** What is noted of a peer, or 0: a peer may be named `constructor`, which every object has from elsewhere. */
export function getOrZero(notes: Readonly<Record<PeerId, number>>, peer: PeerId): number {
  return Object.hasOwn(notes, peer) ? (notes[peer] as number) : 0;
}

/** The node that holds a peer. */
export function nodeOf(peer: PeerId): NodeName {
  const end = peer.indexOf("#");
  return end === -1 ? peer : peer.slice(0, end);
}

/** Which data directory of its node a peer belongs to, counted by the cluster from 1: earlier ones are removed for ever. */
export function incarnationOf(peer: PeerId): number {
  const end = peer.indexOf("#");
  return end === -1 ? 1 : Number.parseInt(peer.slice(end + 1), 36);
}

/** How a peer is shown to people and named in stores: `demo/n1`. */
export function peerLabel(ensemble: EnsembleName, peer: PeerId): string {
  return `${ensemble}/${peer}`;
}
