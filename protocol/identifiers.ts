/**
 * Identifiers. Users choose the names of clusters, nodes and ensembles. A peer is named after the node that runs it.
 *
 * A `PeerId` is the node's name, optionally followed by `#` and an incarnation: `n1`, `n1#7`. A node has at most one
 * peer in an ensemble, so a view is a list of peer ids. Source: riak_ensemble `peer_id()`.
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

/** The default user of a request, if neither the client nor the NATS server's permissions name one. */
export const anyUser = "any";
/** The user name of all nodes. No client may use it. */
export const nodesUser = "nodes";

export function isPeerId(value: unknown): value is PeerId {
  return typeof value === "string" && peerPattern.test(value);
}

/**
 * Returns a peer's entry in a record, or 0. Ignores inherited properties, because a peer may be named `constructor`.
 */
export function getOrZero(record: Readonly<Record<PeerId, number>>, peer: PeerId): number {
  return Object.hasOwn(record, peer) ? (record[peer] as number) : 0;
}

/** The node that holds a peer. */
export function nodeOf(peer: PeerId): NodeName {
  const end = peer.indexOf("#");
  return end === -1 ? peer : peer.slice(0, end);
}

/** The incarnation of a peer: the number of its node's data directory, counted from 1. A new incarnation permanently replaces the earlier ones. */
export function incarnationOf(peer: PeerId): number {
  const end = peer.indexOf("#");
  return end === -1 ? 1 : Number.parseInt(peer.slice(end + 1), 36);
}

/** The label of a peer in messages and stores, such as `demo/n1`. */
export function peerLabel(ensemble: EnsembleName, peer: PeerId): string {
  return `${ensemble}/${peer}`;
}
