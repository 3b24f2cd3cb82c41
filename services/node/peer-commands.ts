/** Executes an operator's commands on one peer of this node. Each command resolves only after it has taken effect. */
import { QuorateError } from "#common/errors";
import { carriedMembers } from "#machines/peer/members";
import { newestView } from "#machines/protocol/consensus/views";
import { type EnsembleName, type NodeName, nodeOf } from "#machines/protocol/identifiers";
import type { PeerSet } from "./peer-set.ts";
import { problemOf } from "./status.ts";
import type { NodeWaits } from "./readiness.ts";

export class PeerCommands {
  readonly #node: NodeName;
  readonly #peers: PeerSet;
  readonly #waits: NodeWaits;

  constructor(node: NodeName, peers: PeerSet, waits: NodeWaits) {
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
    if (!carriedMembers(context).includes(successor) || context.leadership.silentNodes.includes(to))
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

  /** Resolves when the peer serves as the only member. @throws QuorateError as `PeerSet.recover`, and UNKNOWN_OUTCOME */
  async recover(ensemble: EnsembleName, timeoutMs: number): Promise<void> {
    this.#peers.recover(ensemble);
    if (await this.#waits.untilTimeout(() => this.#peers.get(ensemble)?.gate.serving === true, timeoutMs)) return;
    const peer = this.#peers.get(ensemble);
    const cause = (peer && problemOf(peer)) ?? "its peer does not run";
    const message = `${this.#node} does not serve ${ensemble} after ${timeoutMs} ms: ${cause}. The recovery goes on; read the log of ${this.#node}`;
    throw new QuorateError("UNKNOWN_OUTCOME", message);
  }
}
