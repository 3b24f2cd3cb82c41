/**
 * The content of the metadata file in memory: the node's name, its peers' records, and for each trusted peer the turn
 * that stored the last objects it needed (`trustedFromTurn`).
 */
import { QuorateError } from "#common/errors";
import type { PeerRecord } from "#protocol/consensus/fact";
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import type { WriteBatch } from "#protocol/ports";
import { checkFormat, decodeMetadata, encodeMetadata, type Metadata, type PeerMetadata } from "./record-codec.ts";

/**
 * Decodes a metadata blob, and checks that it belongs to this node.
 * @throws QuorateError CONFIG if the blob is another node's or has an unknown format, CORRUPT if it cannot be decoded.
 */
export function decodeOwnMetadata(blob: Uint8Array, ownCluster: string, ownNode: NodeName): Metadata {
  checkFormat(blob);
  const metadata = decodeMetadata(blob);
  if (!metadata.ok)
    throw new QuorateError("CORRUPT", `the save file passes its checks but cannot be read: ${metadata.what}`);
  const { cluster, node } = metadata.value;
  if (cluster === ownCluster && node === ownNode) return metadata.value;
  throw new QuorateError(
    "CONFIG",
    `the data directory belongs to node ${node} of cluster ${cluster}, not to node ${ownNode} of cluster ${ownCluster}: ` +
      "name its own directory, or an empty one",
  );
}

export class PeerRecords {
  readonly #cluster: string;
  readonly #node: NodeName;
  #peers = new Map<string, PeerMetadata>();
  /** The manager's state; empty when there is none. */
  manager: Uint8Array = new Uint8Array(0);

  constructor(cluster: string, node: NodeName) {
    this.#cluster = cluster;
    this.#node = node;
  }

  get(label: string): PeerRecord | undefined {
    return this.#peers.get(label)?.record;
  }

  labels(): string[] {
    return [...this.#peers.keys()];
  }

  /** Applies the peer records and manager state of a batch. @returns whether the metadata file must be written. */
  applyBatch(batch: WriteBatch, turn: number): boolean {
    this.set(batch.records, turn);
    for (const label of batch.deletedRecords ?? []) this.#peers.delete(label);
    if (batch.manager !== undefined) this.manager = batch.manager;
    return batch.records.size > 0 || batch.deletedRecords !== undefined || batch.manager !== undefined;
  }

  /**
   * Stores peer records. A peer that becomes trusted gets `turn` as its `trustedFromTurn`.
   * @param turn the turn of the objects persisted together with `records`, or 0 if there are none.
   */
  set(records: ReadonlyMap<string, PeerRecord>, turn: number): void {
    for (const [label, record] of records) {
      const before = this.#peers.get(label);
      const trustedFromTurn = !record.trusted ? 0 : before?.record.trusted === true ? before.trustedFromTurn : turn;
      this.#peers.set(label, { record, trustedFromTurn });
    }
  }

  encode(): Buffer {
    return encodeMetadata({ cluster: this.#cluster, node: this.#node, peers: this.#peers, manager: this.manager });
  }

  /**
   * @throws QuorateError CONFIG if the blob is another node's or has an unknown format, CORRUPT if it cannot be
   * decoded.
   */
  decode(blob: Uint8Array): void {
    const { peers, manager } = decodeOwnMetadata(blob, this.#cluster, this.#node);
    this.#peers = new Map(peers);
    this.manager = manager;
  }

  /**
   * Revokes the trust of each peer whose ensemble has a problem, or whose trust depends on a turn after `lastTurn`.
   * @returns these peers, by label, with the reason.
   */
  distrust(problemOf: (ensemble: EnsembleName) => string | undefined, lastTurn: number): Map<string, string> {
    const distrusted = new Map<string, string>();
    for (const [label, { record, trustedFromTurn }] of this.#peers) {
      const problem = problemOf(label.slice(0, label.indexOf("/")));
      if (problem === undefined && !(record.trusted && trustedFromTurn > lastTurn)) continue;
      distrusted.set(label, problem ?? `the objects of turn ${trustedFromTurn}, which completed it, never arrived`);
      this.#peers.set(label, { record: { ...record, trusted: false }, trustedFromTurn: 0 });
    }
    return distrusted;
  }

  /** The highest `trustedFromTurn` of any peer, or -1 if there is no peer. */
  highestTurn(): number {
    let highest = -1;
    for (const { trustedFromTurn } of this.#peers.values()) if (trustedFromTurn > highest) highest = trustedFromTurn;
    return highest;
  }
}
