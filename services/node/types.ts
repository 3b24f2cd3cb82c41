/** What a node is made of, and what it gives: the public calls, and those of whoever runs it. */
import type { EnsembleName, NodeName, PeerId } from "#machines/protocol/identifiers";
import type { View } from "#machines/protocol/fact";
import type { Bus, Clock, Log, Random, Storage } from "#machines/protocol/ports";
import type { Settings } from "#machines/protocol/settings";
import type { TraceRecord } from "#machines/protocol/trace";
import type { Versions } from "#machines/protocol/features";
import type { VnodeStore } from "#machines/protocol/vnode-store";
import type { EnsembleConfig, Modifier, QuorateNode } from "#machines/protocol/public-types";
import type { PeerChange, PeerMembership } from "../cluster/manager/membership.ts";
import type { MembersOutcome } from "../consensus/member-changes.ts";

export interface NodeDeps {
  readonly name: NodeName;
  readonly cluster: string;
  /** Different at every start of the node. */
  readonly boot: string;
  /** The nodes that make the cluster together; none unless given. */
  readonly members?: readonly NodeName[];
  /** With a fixed membership, beside those of the cluster. */
  readonly ensembles: Readonly<Record<EnsembleName, EnsembleConfig>>;
  readonly modifiers?: Readonly<Record<string, Modifier>>;
  readonly settings: Settings;
  readonly clock: Clock;
  readonly random: Random;
  readonly bus: Bus;
  readonly storage: Storage;
  /** Where the node's vnodes keep what they hold; without it the node has no part in the ring. */
  readonly vnodes?: VnodeStore;
  /** Gives up the data directory. Called once, when the node has stopped for whatever reason and its stores are closed. */
  readonly releaseDirectory?: (() => Promise<void>) | undefined;
  readonly log: Log;
  /** What this node knows; all of it unless a test plays an older version. */
  readonly versions?: Versions;
  /** How the members of an ensemble are changed; what is there by itself unless given. */
  readonly membership?: PeerMembership;
  /** Sees every trace record, watched or not. */
  readonly trace?: (record: TraceRecord) => void;
  /** Whether a node may be given a peer of an ensemble of `ensembles` (HAZARDS P12). Any unless given. */
  readonly knowsNode?: (node: NodeName) => boolean;
}

/** A peer that this node is to run. */
export interface PeerToRun {
  readonly peer: PeerId;
  /** What the ensemble began with; empty when it is older than this peer, whose leader then says what its views are. */
  readonly members: View;
}

/** What `createNode` gives: the public node, and what the composition root needs beside. */
export interface RunningNode extends QuorateNode {
  /** Resolves when storage is open and all peers have been started. @throws QuorateError LOCKED, CORRUPT, CONFIG, NOT_A_MEMBER. */
  start(): Promise<void>;
  /** Whether the protocol trusts this node's peer (decision 0015). A status shows a peer as trusted only when it also has all its data. */
  isTrusted(ensemble: EnsembleName): boolean;
  /** Settings may be changed at run time. @throws QuorateError CONFIG. */
  configure(settings: Partial<Settings>): void;
  /**
   * Starts or stops a peer of this node. Without a manager, a peer is started by the first commit that names it, and stopped
   * when it has learned that it was removed. What a stopped peer has promised stays on disk.
   */
  want(ensemble: EnsembleName, wanted: PeerToRun, what: "start" | "stop"): void;
  /** As PeerHost.updateMembers, of the peer that this node runs. */
  changeMembers(
    ensemble: EnsembleName,
    changes: readonly PeerChange[],
    answer: (outcome: MembersOutcome) => void,
  ): void;
}
