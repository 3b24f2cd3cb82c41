/** Brings the ensembles of the node's options into the cluster state. protocol/cluster/adoption.ts has the rules. */
import {
  adoptedRecord,
  adoptionOf,
  type DeclaredEnsembles,
  describeCopy,
  type Holder,
  type Holdings,
  isSameSet,
  isSettled,
  obstacleOf,
} from "#protocol/cluster/adoption";
import { type ClusterState, type EnsembleInfo, find, memberNamed, placesOf } from "#protocol/cluster/cluster-state";
import { ensembleIdOf } from "#protocol/cluster/ensemble-id";
import { baseFeatures } from "#protocol/cluster/features";
import type { Finding, Findings } from "#protocol/cluster/health";
import { parseLabel } from "#protocol/cluster/obsolete-copy";
import type { RootCommand } from "#protocol/cluster/root-operations";
import { adoptionIn } from "#protocol/consensus/recovery";
import { type EnsembleName, isName, type NodeName, nodeOf, peerLabel, type PeerId } from "#protocol/identifiers";
import type { Clock, Log, Storage, TimerHandle } from "#protocol/ports";
import type { Settings } from "#protocol/settings";
import type { Outbox } from "../runtime/outbox.ts";
import type { NodeRecord } from "./identity/node-record.ts";

export interface DeclaredPorts {
  readonly self: NodeName;
  readonly declared: DeclaredEnsembles;
  readonly clock: Clock;
  readonly log: Log;
  readonly storage: Storage;
  readonly outbox: Outbox;
  readonly record: NodeRecord;
  settings(): Settings;
  change(command: RootCommand): Promise<void>;
}

/** The name of the ring among the parts that 0.9.0 has stored as caught up. */
const ringPart = "/ring";
const firstLogMs = 5000;
const logEveryMs = 60_000;

export class Declarations {
  readonly #ports: DeclaredPorts;
  readonly #answers = new Map<NodeName, Holder>();
  readonly #changing = new Set<EnsembleName>();
  readonly #reasons = new Map<EnsembleName, string>();
  /** The ensembles whose difference from the options has been logged. */
  readonly #logged = new Set<string>();
  #timer: TimerHandle = null;
  #logAtMs: number;
  #isClosed = false;

  constructor(ports: DeclaredPorts) {
    this.#ports = ports;
    this.#logAtMs = ports.clock.now() + firstLogMs;
  }

  /** The ensembles of the options that may not run yet. */
  get awaited(): EnsembleName[] {
    return Object.keys(this.#ports.declared).filter((name) => !isSettled(this.#entry(name)));
  }

  findings(): Findings {
    return { problems: this.#problems(), warnings: this.#differences() };
  }

  #differences(): Finding[] {
    const state = this.#state;
    return Object.entries(this.#ports.declared).flatMap(([ensemble, { members }]) => {
      const info = this.#entry(ensemble);
      if (state === null || info === undefined || !isSettled(info)) return [];
      const present = [...new Set(placesOf(state, info).map(nodeOf))];
      if (isSameSet(present, members)) return [];
      const message =
        `${ensemble} has the members ${present.join(",")}, but the options of ${this.#ports.self} name ${members.join(",")}. ` +
        "The options count only at the first start: correct them, or change the members with quorate cluster members";
      return { kind: "option-differs", ensemble, message };
    });
  }

  #problems(): Finding[] {
    return (this.#state === null ? [] : this.awaited).map((ensemble) => ({
      kind: "member-awaited",
      ensemble,
      message: `${ensemble} does not run yet: ${this.#reasons.get(ensemble) ?? "its members are being asked"}`,
    }));
  }

  /** Whether the cluster state must not decide about this node's data of the ensemble. */
  protects(name: EnsembleName): boolean {
    const info = this.#entry(name);
    return Object.hasOwn(this.#ports.declared, name) && (info === undefined || adoptionIn(info.options) === undefined);
  }

  holdings(): Holdings {
    const { self, storage, record } = this.#ports;
    const { holders, settled } = record.names;
    const hasReturned = (holders.find(({ node }) => node === self)?.generation ?? 0) > 2;
    const copies = storage.labels().flatMap((label) => {
      const { id, peer } = parseLabel(label);
      const isFixed = peer === self && isName(id) && !isSettled(this.#entry(id)) && !record.forgotten.includes(id);
      const stored = isFixed ? storage.record(label) : undefined;
      const isOutdated = hasReturned && !(settled.includes(id) && settled.includes(ringPart));
      return stored === undefined ? [] : describeCopy(id, stored, isOutdated);
    });
    return { copies, directories: holders };
  }

  /**
   * Converts the record of a first member before its peer starts. The new record and the removal of the old one are one
   * write, and the promise tells a converted record from an old one. So a crash leaves nothing to repair.
   */
  convertRecord(info: EnsembleInfo, peer: PeerId): void {
    const { self, storage, outbox } = this.#ports;
    const adoption = adoptionIn(info.options);
    if (adoption === undefined || adoption.epoch === 0 || !info.created.includes(peer)) return;
    const [label, oldLabel] = [peerLabel(ensembleIdOf(info), peer), peerLabel(info.name, self)];
    if ((storage.record(label)?.promised.epoch ?? 0) >= adoption.epoch) return;
    outbox.saveRecord(label, adoptedRecord(adoption, info.created, storage.record(oldLabel)));
    if (label !== oldLabel) outbox.deleteRecord(oldLabel);
  }

  /** Logs each ensemble whose members differ from the options, once for each start. */
  logDifferences(): void {
    for (const { ensemble = "", message } of this.#differences()) {
      if (!this.#logged.has(ensemble)) this.#ports.log.write("warn", message);
      this.#logged.add(ensemble);
    }
  }

  /** Asks all nodes what they have stored, while an ensemble is awaited. It is called after each step of the manager. */
  check(): void {
    if (this.#timer !== null || this.#isClosed || this.#state === null) return;
    const { outbox, clock, settings, log } = this.#ports;
    if (this.awaited.length === 0) return;
    this.#timer = clock.setTimer(() => {
      this.#timer = null;
      this.#decide();
      this.#answers.clear();
      this.check();
    }, settings().quorumTimeoutMs);
    outbox.publish({ kind: "gossip" }, { type: "askCluster" });
    if (clock.now() < this.#logAtMs) return;
    this.#logAtMs = clock.now() + logEveryMs;
    for (const { message } of this.#problems()) log.write("warn", message);
  }

  heard(answer: Holder): void {
    if (this.#timer !== null) this.#answers.set(answer.name, answer);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
  }

  get #state(): ClusterState | null {
    const { manager } = this.#ports.record;
    return manager?.phase === "member" ? manager.state : null;
  }

  #entry(name: EnsembleName): EnsembleInfo | undefined {
    return find(this.#state?.ensembles ?? [], name);
  }

  #decide(): void {
    const { self, declared, record, change } = this.#ports;
    const state = this.#state;
    if (state === null) return;
    const own = { name: self, instance: record.instance, holdings: this.holdings() };
    // An earlier release may run a fixed member outside the cluster, and is still named as the obstacle.
    const answers = [own, ...this.#answers.values()].filter(
      ({ name, instance, holdings }) => holdings === undefined || memberNamed(state, name)?.instance === instance,
    );
    for (const name of this.awaited) {
      const members = declared[name]?.members ?? [];
      const obstacle = obstacleOf(name, members, answers);
      if (obstacle !== null) this.#reasons.set(name, obstacle);
      if (obstacle !== null || this.#changing.has(name)) continue;
      this.#changing.add(name);
      const adopt = { type: "adoptEnsemble", name, members, adoption: adoptionOf(name, answers) } as const;
      // The features keep 0.9.0 from starting on a directory that has the entry, and running it as a fixed member again.
      change({ type: "batch", commands: [{ type: "finalize", features: baseFeatures }, adopt] })
        .catch((error: unknown) => void this.#reasons.set(name, (error as Error).message))
        .finally(() => this.#changing.delete(name));
    }
  }
}
