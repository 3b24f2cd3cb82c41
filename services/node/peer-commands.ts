/** Executes an operator's commands on one peer of this node. Each command resolves only after it has taken effect. */
import { QuorateError } from "#common/errors";
import { carriedMembers } from "#machines/peer/members";
import {
  emptyState,
  ensembleNamed,
  memberNamed,
  peerOf,
  placedAt,
  rootEnsemble,
} from "#protocol/cluster/cluster-state";
import { lastEpochOf } from "#protocol/cluster/deleted-ensembles";
import { ensembleIdOf } from "#protocol/cluster/ensemble-id";
import { formatList } from "#protocol/cluster/root-operations";
import { initialFact, noPromise } from "#protocol/consensus/fact";
import type { StoredObject } from "#protocol/consensus/object";
import { newestView } from "#protocol/consensus/views";
import { type EnsembleName, type NodeName, nodeOf, type PeerId, peerLabel } from "#protocol/identifiers";
import type { Clock, Storage } from "#protocol/ports";
import { noHash, waitingKey } from "../backup/restore-mark.ts";
import type { Manager } from "../cluster/manager/manager.ts";
import { versionOf } from "../consensus/leader/results.ts";
import { encodeValue } from "../rpc/values/values.ts";
import { contentHash } from "../storage/objects/content-hash.ts";
import type { ObsoleteCopies } from "./obsolete-copies.ts";
import type { PeerSet } from "./peer-set.ts";
import { problemOf } from "./status.ts";
import type { NodeWaits } from "./readiness.ts";

export interface CommandPorts {
  readonly clock: Clock;
  readonly storage: Storage;
  manager(): Manager | undefined;
  /** Returns null while the manager is not running. */
  obsolete(): ObsoleteCopies | null;
}

const discardPollMs = 100;

export class PeerCommands {
  readonly #ports: CommandPorts;
  readonly #node: NodeName;
  readonly #peers: PeerSet;
  readonly #waits: NodeWaits;

  constructor(node: NodeName, peers: PeerSet, waits: NodeWaits, ports: CommandPorts) {
    this.#ports = ports;
    this.#node = node;
    this.#peers = peers;
    this.#waits = waits;
  }

  /**
   * Makes the local leader step down, and resolves when it no longer leads that epoch.
   * @param aboveEpoch as for `PeerHost.stepDown`.
   * @throws QuorateError NO_SUCH_ENSEMBLE, UNAVAILABLE, UNKNOWN_OUTCOME
   */
  async stepDown(ensemble: EnsembleName, timeoutMs: number, aboveEpoch = 0): Promise<void> {
    const peer = this.#peers.get(ensemble);
    if (peer === undefined) throw new QuorateError("NO_SUCH_ENSEMBLE", `${this.#node} runs no peer of ${ensemble}`);
    const { epoch } = peer.gate;
    if (!peer.stepDown("asked by an operator", aboveEpoch))
      throw new QuorateError("UNAVAILABLE", `${this.#node} does not lead ${ensemble}`);
    if (await this.#waits.untilTimeout(() => peer.gate.state !== "leading" || peer.gate.epoch !== epoch, timeoutMs))
      return;
    throw new QuorateError(
      "UNKNOWN_OUTCOME",
      `${this.#node} still finishes its requests; it hands ${ensemble} over after them`,
    );
  }

  /**
   * Makes the local leader hand over to the member on the node `to`, and resolves when that member leads.
   * @throws QuorateError NO_SUCH_ENSEMBLE, NOT_A_MEMBER, UNAVAILABLE, UNKNOWN_OUTCOME
   */
  async handOver(ensemble: EnsembleName, to: NodeName, reason: string, timeoutMs: number): Promise<void> {
    const peer = this.#peers.get(ensemble);
    if (peer === undefined) throw new QuorateError("NO_SUCH_ENSEMBLE", `${this.#node} runs no peer of ${ensemble}`);
    if (!peer.gate.serving) throw new QuorateError("UNAVAILABLE", `${this.#node} does not lead ${ensemble}`);
    if (to === this.#node) return;
    const { context } = peer;
    const view = newestView(context.fact);
    const successor = view.find((member) => nodeOf(member) === to);
    if (successor === undefined)
      throw new QuorateError(
        "NOT_A_MEMBER",
        `node ${to} holds no member of ${ensemble}: ${view.map(nodeOf).join(", ")} do`,
      );
    if (
      !carriedMembers(context).includes(successor) ||
      context.leadership.silentNodes.includes(to) ||
      peer.isStalled(successor)
    )
      throw new QuorateError(
        "UNAVAILABLE",
        `${to} cannot lead ${ensemble} now: it does not answer, or is not up to date`,
      );
    const { epoch } = peer.gate;
    peer.stepDown(reason, 0, successor);
    const hasLeader = (): boolean => peer.gate.epoch > epoch && (peer.gate.replicating || peer.gate.serving);
    if (!(await this.#waits.untilTimeout(hasLeader, timeoutMs)))
      throw new QuorateError("UNKNOWN_OUTCOME", `${to} does not lead ${ensemble} yet: look at the cluster's status`);
    if (peer.gate.leader !== successor)
      throw new QuorateError("UNAVAILABLE", `${to} has lost the election of ${ensemble} to another member; ask again`);
  }

  /**
   * Deletes the copies that a recovery has left out.
   * @returns their ensembles.
   * @throws QuorateError UNAVAILABLE, UNKNOWN_OUTCOME
   */
  async discard(timeoutMs: number): Promise<readonly EnsembleName[]> {
    const copies = this.#ports.obsolete();
    if (copies === null) throw new QuorateError("UNAVAILABLE", `${this.#node} is starting or stopping; ask again`);
    const names = copies.discardLeftOut();
    for (let waitedMs = 0; ; waitedMs += discardPollMs) {
      const left = copies.report((id) => this.#peers.isSupervised(id)).kept.filter((name) => names.includes(name));
      if (left.length === 0) return names;
      if (waitedMs >= timeoutMs)
        throw new QuorateError(
          "UNKNOWN_OUTCOME",
          `${this.#node} still has ${formatList(left)}: it deletes a copy only while the ensemble has a leader and a majority`,
        );
      await this.#waits.untilTimeout(() => false, discardPollMs);
    }
  }

  /**
   * Recovers an ensemble of which this node is no member: from the copy that it has kept, or from nothing. To all other
   * nodes this is an ordinary recovery, so members that return keep their copies.
   */
  async #adopt(
    ensemble: EnsembleName,
    survivors: readonly PeerId[],
    deadlineMs: number,
    mayBeEmpty: boolean,
  ): Promise<void> {
    const { storage } = this.#ports;
    const manager = this.#ports.manager();
    const state = manager?.state ?? undefined;
    const info = state && ensembleNamed(state, ensemble);
    const member = state && memberNamed(state, this.#node);
    const noData = new QuorateError("NO_SUCH_ENSEMBLE", `this node holds no data of ensemble ${ensemble}`);
    if (state === undefined || info === undefined || member === undefined) throw noData;
    const id = ensembleIdOf(info);
    const peer = peerOf(member);
    if (survivors.length > 0 && storage.isEmpty(id))
      throw new QuorateError(noData.code, `${noData.message}: recover it on ${survivors.map(nodeOf).join(" or ")}`);
    // A root ensemble without data begins with the cluster state of this node.
    if (!mayBeEmpty && ensemble !== rootEnsemble && storage.isEmpty(id)) throw noData;
    const merged = survivors.length === 0 ? 0 : await this.#peers.kept.mergeSurvivors(id, peer, survivors, deadlineMs);
    const stored = storage.record(peerLabel(id, peer)) ?? {
      promised: noPromise,
      fact: initialFact([]),
      trusted: true,
      restartWaitMs: 0,
    };
    const epoch = Math.max(merged, lastEpochOf(info), placedAt(state, info).epoch);
    if (mayBeEmpty && ensemble !== rootEnsemble) await this.#peers.storeAhead(id, waitingMark(epoch + 1));
    const { viewVsn: vsn, views } = this.#peers.recoverFrom({ id, peer, record: stored }, epoch);
    // The manager would stop a peer that the cluster state does not list.
    manager?.report({ ...emptyState(state.id, true), ensembles: [{ ...info, vsn, views, leader: "" }] });
  }

  /**
   * Resolves when the peer serves as the only member.
   * @param survivors the other copies on running nodes, whose writes are kept.
   * @throws QuorateError as `SurvivorMerge.run` and `PeerSet.recover`, and UNKNOWN_OUTCOME
   */
  async recover(
    ensemble: EnsembleName,
    survivors: readonly PeerId[],
    timeoutMs: number,
    mayBeEmpty: boolean,
  ): Promise<void> {
    const { clock } = this.#ports;
    const deadlineMs = clock.now() + timeoutMs;
    const host = this.#peers.get(ensemble);
    if (this.#peers.hasRecord(ensemble) && !mayBeEmpty) {
      if (host === undefined)
        throw new QuorateError("UNAVAILABLE", `${this.#node} is starting its peer of ${ensemble}; ask again`);
      this.#peers.recover(ensemble, survivors.length === 0 ? 0 : await host.mergeSurvivors(survivors, deadlineMs));
    } else if (host?.gate.serving !== true) await this.#adopt(ensemble, survivors, deadlineMs, mayBeEmpty);
    const isServing = (): boolean => this.#peers.get(ensemble)?.gate.serving === true;
    if (await this.#waits.untilTimeout(isServing, Math.max(1, deadlineMs - clock.now()))) return;
    const peer = this.#peers.get(ensemble);
    const cause = (peer && problemOf(peer)) ?? "its peer does not run";
    const message = `${this.#node} does not serve ${ensemble} after ${timeoutMs} ms: ${cause}. The recovery goes on; read the log of ${this.#node}`;
    throw new QuorateError("UNKNOWN_OUTCOME", message);
  }
}

/** The only object with which an emptied ensemble starts. It keeps the clients out until a restore has filled it. */
function waitingMark(epoch: number): StoredObject {
  const ballot = { epoch, seq: 1 };
  const version = versionOf(ballot);
  const value = encodeValue(noHash, Infinity);
  return { key: waitingKey, value, version, ballot, hash: contentHash(waitingKey, version, value) };
}
