/**
 * Brings the writes of the other surviving members into the copy from which an ensemble is recovered (PROTOCOL R34).
 * All copies are compared before anything is stored, so a refusal changes nothing. A merge that ends halfway has stored
 * only what a new leader's sync could have, and the next one resumes it.
 */
import { QuorateError } from "#common/errors";
import { answered, beginComparison, nextQuestion, type Question, type TreeAnswer } from "#machines/exchange/comparison";
import { sameBallot } from "#protocol/consensus/ballot";
import type { LeafEntry, StoredObject } from "#protocol/consensus/object";
import { decodeReapFloor, reapFloorKey } from "#protocol/consensus/reap-floor";
import { type Holding, mayBeDeleted, rankHoldings, type SurvivingCopy } from "#protocol/consensus/surviving-copies";
import { treeHeight } from "#protocol/consensus/tree";
import { type EnsembleName, nodeOf, type PeerId } from "#protocol/identifiers";
import { isTombstoneHash } from "../../storage/objects/content-hash.ts";
import { hasHash } from "../follower.ts";
import type { PeerObjects } from "../objects.ts";
import type { ReplicaRoom } from "../space/replica-room.ts";
import type { SurvivorReader } from "./survivor-reader.ts";

export interface SurvivorMergePorts {
  readonly ensemble: EnsembleName;
  readonly objects: PeerObjects;
  readonly reader: SurvivorReader;
  readonly room: ReplicaRoom | undefined;
  /** Returns null once this peer serves or has stopped. */
  own(): Omit<SurvivingCopy, "reapFloor"> | null;
}

/** A key on which the copies disagree, or whose local object is damaged. */
interface Dispute {
  readonly local: LeafEntry | null;
  /** The entries of the copies that differ from the local one. */
  readonly others: Map<PeerId, LeafEntry | null>;
}

/** A key to fetch, with the copies that are better than the local one, the best first. */
interface Wanted {
  readonly key: string;
  readonly local: LeafEntry | null;
  readonly sources: Holding[];
}

/** The size of one request. The reply has as many of them as fit into a frame. */
const pagesAtOnce = 1024;
const keysAtOnce = 256;

export class SurvivorMerge {
  readonly #ports: SurvivorMergePorts;
  readonly #deadlineMs: number;
  readonly #disputes = new Map<string, Dispute>();

  constructor(ports: SurvivorMergePorts, deadlineMs: number) {
    this.#ports = ports;
    this.#deadlineMs = deadlineMs;
  }

  /**
   * @returns the highest epoch of the survivors.
   * @throws QuorateError UNAVAILABLE, NO_SPACE, CONFIG; CORRUPT if a key may have been written or deleted last.
   */
  async run(survivors: readonly PeerId[]): Promise<number> {
    const { objects, reader } = this.#ports;
    const describe = (): Promise<SurvivingCopy[]> =>
      Promise.all(survivors.map((peer) => reader.describe(peer, this.#deadlineMs)));
    const others = await describe();
    const damaged = new Set(await objects.verify());
    const floor = objects.read(reapFloorKey);
    const own = { ...this.#own(), reapFloor: decodeReapFloor(floor.kind === "found" ? floor.object.value : null) };
    for (const key of damaged) this.#disputes.set(key, { local: this.#entryOf(key), others: new Map() });
    for (const peer of survivors) await this.#compare(peer);
    const { wanted, surplus } = this.#decide(own, others, damaged);
    for (let open = wanted; open.length > 0;) open = await this.#fetchAll(open);
    // A leader that has read a quorum meanwhile may have acknowledged writes that the comparison has missed.
    const after = [...(await describe()), this.#own()];
    if ([...others, own].some(({ copiedEpoch }, at) => copiedEpoch !== after[at]?.copiedEpoch)) throw this.#changed();
    for (const entry of surplus) this.#checkUnchanged(entry.key, entry);
    for (const { key } of surplus) objects.remove(key);
    return Math.max(...after.map(({ fact }) => fact.epoch));
  }

  async #compare(peer: PeerId): Promise<void> {
    let state = beginComparison();
    for (let question = nextQuestion(state, 1); question !== null; question = nextQuestion(state, pagesAtOnce)) {
      const remote = await this.#ports.reader.tree(peer, question, this.#deadlineMs);
      const indices = question.indices.slice(0, remote.pages.length);
      const step = answered(state, await this.#readTree({ ...question, indices }), remote);
      ({ state } = step);
      for (const { key, local, remote: entry } of step.differences) {
        const dispute = this.#disputes.get(key) ?? { local, others: new Map() };
        dispute.others.set(peer, entry);
        this.#disputes.set(key, dispute);
      }
    }
  }

  async #readTree({ level, indices }: Question): Promise<TreeAnswer> {
    const { objects } = this.#ports;
    if (level < treeHeight) return { kind: "inner", pages: await objects.pages(level, indices) };
    return { kind: "segments", pages: await objects.segments(indices) };
  }

  /** @returns the keys to fetch, and the local objects that a newer copy proves to be deleted or never acknowledged. */
  #decide(
    own: SurvivingCopy,
    others: readonly SurvivingCopy[],
    damaged: ReadonlySet<string>,
  ): { readonly wanted: Wanted[]; readonly surplus: LeafEntry[] } {
    const copies = [own, ...others];
    const wanted: Wanted[] = [];
    const surplus: LeafEntry[] = [];
    for (const [key, { local, others: entries }] of this.#disputes) {
      const holdings = copies.flatMap((copy): Holding[] => {
        const entry = entries.has(copy.peer) ? entries.get(copy.peer) : local;
        return entry ? [{ copy, ballot: entry.ballot, isTombstone: isTombstoneHash(entry.hash) }] : [];
      });
      const ranked = rankHoldings(copies, holdings);
      if (mayBeDeleted(copies, ranked)) throw this.#undecidable(ranked);
      if (ranked.length === 0 && local !== null) surplus.push(local);
      // A damaged object gives way to a copy of the same write, but not to an older one.
      const isSame = ({ ballot }: Holding): boolean => local !== null && sameBallot(ballot, local.ballot);
      const end = damaged.has(key) ? ranked.findLastIndex(isSame) : ranked.findIndex(isSame);
      const better = end === -1 ? ranked : ranked.slice(0, end + Number(damaged.has(key)));
      const sources = better.filter(({ copy }) => copy !== own);
      if (sources.length > 0) wanted.push({ key, local, sources });
    }
    return { wanted, surplus };
  }

  /** Fetches each key from its best source. @returns the keys that are damaged there, and have another source. */
  async #fetchAll(wanted: readonly Wanted[]): Promise<Wanted[]> {
    const left: Wanted[] = [];
    const sourceOf = ({ sources }: Wanted): PeerId => sources[0]?.copy.peer ?? "";
    for (const peer of new Set(wanted.map(sourceOf))) {
      const queue = wanted.filter((one) => sourceOf(one) === peer);
      while (queue.length > 0) {
        const batch = queue.splice(-keysAtOnce);
        const keys = batch.map(({ key }) => key);
        const { objects, missing } = await this.#ports.reader.fetch(peer, keys, this.#deadlineMs);
        const fetched = new Map(objects.map((object) => [object.key, object]));
        for (const one of batch) {
          const object = fetched.get(one.key);
          if (object !== undefined && hasHash(object)) this.#store(one, object);
          else if (object === undefined && !missing.includes(one.key)) queue.push(one);
          else if (one.sources.length > 1) left.push({ ...one, sources: one.sources.slice(1) });
        }
      }
    }
    return left;
  }

  #store({ key, local, sources }: Wanted, object: StoredObject): void {
    const { ensemble, objects, room } = this.#ports;
    this.#checkUnchanged(key, local);
    if (!sources.some(({ ballot }) => sameBallot(ballot, object.ballot))) throw this.#changed();
    if (room?.admitsFetched(object, objects.leaf(key), false) === false)
      throw new QuorateError(
        "NO_SPACE",
        `${ensemble} was not recovered, because ${nodeOf(this.#own().peer)} has no room for the writes that it lacks: make room, or name another node`,
      );
    objects.replace(object);
  }

  #entryOf(key: string): LeafEntry | null {
    const leaf = this.#ports.objects.leaf(key);
    return leaf.kind === "found" ? leaf.entry : null;
  }

  #checkUnchanged(key: string, compared: LeafEntry | null): void {
    this.#own();
    const entry = this.#entryOf(key);
    const isSame = entry === null || compared === null ? entry === compared : sameBallot(entry.ballot, compared.ballot);
    if (!isSame) throw this.#changed();
  }

  #own(): Omit<SurvivingCopy, "reapFloor"> {
    const own = this.#ports.own();
    if (own === null) throw this.#changed();
    return own;
  }

  #changed(): QuorateError {
    return new QuorateError(
      "UNAVAILABLE",
      `${this.#ports.ensemble} was not recovered, because its copies have changed meanwhile: look at the cluster's status, and repeat the call if it has no leader`,
    );
  }

  #undecidable(ranked: readonly Holding[]): QuorateError {
    const nodes = ranked.map(({ copy }) => nodeOf(copy.peer)).join(", ");
    return new QuorateError(
      "CORRUPT",
      `${this.#ports.ensemble} was not recovered: the damaged or outdated copy on ${nodes} has keys that the others may have missed, or may have deleted. ` +
        `Stop ${nodes}, save those keys with quorate dump, and recover from another node`,
    );
  }
}
