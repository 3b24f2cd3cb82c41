/**
 * Lets a copy for which no peer runs take part in a recovery (PROTOCOL R34). A former member keeps its copy until the
 * ensemble can do without it, so it may have writes that the surviving members lack.
 */
import type { EnsembleId } from "#protocol/cluster/ensemble-id";
import { ensembleNameOf } from "#protocol/cluster/ensemble-id";
import { parseLabel } from "#protocol/cluster/obsolete-copy";
import { initialFact } from "#protocol/consensus/fact";
import type { SurvivingCopy } from "#protocol/consensus/surviving-copies";
import type { PeerId } from "#protocol/identifiers";
import type { PeerMessage, ReplyBody } from "#protocol/messages";
import type { Clock, Random, Storage } from "#protocol/ports";
import type { Settings } from "#protocol/settings";
import { QuorateError } from "#common/errors";
import { type FollowerPorts, showTree } from "../consensus/follower.ts";
import { closedGate } from "../consensus/gate.ts";
import { PeerObjects } from "../consensus/objects.ts";
import { SurvivorMerge } from "../consensus/recovery/survivor-merge.ts";
import { SurvivorReader } from "../consensus/recovery/survivor-reader.ts";
import { drawFirstReq } from "../consensus/request-ids.ts";
import { answerFetch } from "../consensus/transfer/fetch-reply.ts";
import type { Outbox } from "../runtime/outbox.ts";

export interface KeptCopyPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly storage: Storage;
  /** Returns null while the store is closed. */
  outbox(): Outbox | null;
  settings(): Settings;
  maxReplyBytes(): number;
  isSupervised(id: EnsembleId): boolean;
  /** Whether the store has found at its start that this peer has lost data. */
  isDistrusted(label: string): boolean;
}

export class KeptCopies {
  readonly #ports: KeptCopyPorts;
  readonly #readers = new Set<SurvivorReader>();

  constructor(ports: KeptCopyPorts) {
    this.#ports = ports;
  }

  /** Handles a recovery's message for an ensemble of which this node runs no peer. */
  receive(message: PeerMessage): void {
    if (message.type === "reply") return this.#readers.forEach((reader) => reader.reply(message));
    const { clock, storage, settings, maxReplyBytes, isSupervised } = this.#ports;
    const { ensemble, to: self } = message;
    const outbox = this.#ports.outbox();
    if (outbox === null || isSupervised(ensemble)) return undefined;
    const { fact, trusted, copiedEpoch } = this.#describe(ensemble, self);
    const reply = (to: PeerId, req: number, answer: ReplyBody): void => {
      const body = answer.kind === "objects" ? { ...answer, copiedEpoch } : answer;
      outbox.send({ type: "reply", ensemble, from: self, to, req, epoch: fact.epoch, body });
    };
    if (message.type === "probe")
      return reply(message.from, message.req, { kind: "probed", fact, leader: "", leaderAgeMs: 0, trusted });
    const ports: FollowerPorts = {
      clock,
      reply,
      maxReplyBytes,
      objects: new PeerObjects(ensemble, storage, outbox),
      exchangeTimeoutMs: () => settings().exchangeTimeoutMs,
      gate: () => ({ ...closedGate, readable: !outbox.isClosed, trusted }),
      // Nobody repairs a copy without a peer, and the reply names its damaged keys.
      damaged: () => undefined,
      damagedKey: () => undefined,
    };
    if (message.type === "tree") return showTree(ports, message);
    return message.type === "fetch" ? answerFetch(ports, message) : undefined;
  }

  /** Like `PeerHost.mergeSurvivors`, for the copy that `self` has kept. */
  async mergeSurvivors(
    id: EnsembleId,
    self: PeerId,
    survivors: readonly PeerId[],
    deadlineMs: number,
  ): Promise<number> {
    const { clock, random, storage, settings, isSupervised } = this.#ports;
    const outbox = this.#ports.outbox();
    if (outbox === null) throw new QuorateError("UNAVAILABLE", "the node's store is closed; ask again");
    const ensemble = ensembleNameOf(id);
    const firstReq = drawFirstReq(random);
    const reader = new SurvivorReader({ id, self, clock, outbox, firstReq, resendMs: settings().quorumTimeoutMs });
    const objects = new PeerObjects(id, storage, outbox);
    const own = () => (outbox.isClosed || isSupervised(id) ? null : this.#describe(id, self));
    this.#readers.add(reader);
    try {
      return await new SurvivorMerge({ ensemble, objects, reader, room: undefined, own }, deadlineMs).run(survivors);
    } finally {
      this.#readers.delete(reader);
    }
  }

  #describe(id: EnsembleId, peer: PeerId): Omit<SurvivingCopy, "reapFloor"> {
    const { storage, isDistrusted } = this.#ports;
    const label = storage.labels().find((one) => parseLabel(one).id === id) ?? "";
    const { fact = initialFact([]), trusted = false, copiedEpoch = 0 } = storage.record(label) ?? {};
    return { peer, fact, trusted: trusted && !isDistrusted(label), copiedEpoch };
  }
}
