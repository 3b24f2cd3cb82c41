/**
 * A packet is a message in flight between explored peers, interned as a small number. It keeps only what affects the
 * chart's decisions:
 * - A request id becomes one bit: whether the requester still awaits that round.
 * - Views are fixed, so a fact is reduced to its epoch, seq and leader.
 * - The guard `leaderIn` ignores a leader that was not heard recently, so such a reply names no leader.
 */
import { invariant } from "#common/errors";
import { localNames, noPeerAt, peerCount, renamings } from "./positions.ts";

const packetKinds = [
  ...["probe", "prepare", "newEpoch", "commit", "handover"],
  ...["nack", "probed", "promise", "ok", "granted"],
] as const;
export type PacketKind =
  "probe" | "prepare" | "newEpoch" | "commit" | "handover" | "nack" | "probed" | "promise" | "ok" | "granted";

export interface Packet {
  readonly kind: PacketKind;
  /** The sender. It is set to the receiver if it does not matter which other peer has replied. */
  readonly from: number;
  readonly to: number;
  /** Whether the packet's round is still awaited. A reply that nobody awaits is dropped at once. */
  readonly awaited: boolean;
  /** The epoch of a request, or the epoch that the sender of a reply has promised. */
  readonly epoch: number;
  readonly factEpoch: number;
  readonly factSeq: number;
  readonly factLeader: number;
  /** The leader that a `probed` reply names, or the successor in a `handover`. */
  readonly named: number;
  /** For `granted`: whether the lease has not expired in transit. */
  readonly grants: boolean;
}

export const blankPacket: Omit<Packet, "kind" | "from" | "to"> = {
  awaited: false,
  epoch: 0,
  factEpoch: 0,
  factSeq: 0,
  factLeader: noPeerAt,
  named: noPeerAt,
  grants: false,
};

export const maxEpochs = 6;
const epochLimit = maxEpochs + 2;
const seqLimit = 4;
const replyKinds: readonly PacketKind[] = ["nack", "probed", "promise", "ok", "granted"];

/** Interns packets. The id of a packet is its index in the table. */
export class Packets {
  readonly all: Packet[] = [];
  readonly #byKey = new Map<number, number>();
  readonly #renamed: number[][] = renamings.map(() => []);
  readonly #unawaited: number[] = [];
  readonly #expired: number[] = [];
  readonly isReply: boolean[] = [];

  intern(packet: Packet): number {
    invariant(packet.epoch < epochLimit && packet.factEpoch < epochLimit, "an epoch fits the packet");
    invariant(packet.factSeq < seqLimit, "a fact's seq fits the packet: more of them need a larger bound");
    let key = packetKinds.indexOf(packet.kind);
    key = (key * peerCount + packet.from) * peerCount + packet.to;
    key = (key * 2 + (packet.awaited ? 1 : 0)) * epochLimit + packet.epoch;
    key = (key * epochLimit + packet.factEpoch) * seqLimit + packet.factSeq;
    key = ((key * 4 + packet.factLeader) * 4 + packet.named) * 2 + (packet.grants ? 1 : 0);
    const known = this.#byKey.get(key);
    if (known !== undefined) return known;
    const id = this.all.push(packet) - 1;
    invariant(id < 0xffff, "packet ids fit 16 bits");
    this.#byKey.set(key, id);
    this.isReply.push(replyKinds.includes(packet.kind));
    return id;
  }

  of(id: number): Packet {
    const packet = this.all[id];
    invariant(packet !== undefined, "a packet that was met");
    return packet;
  }

  renamed(id: number, renaming: number): number {
    const table = this.#renamed[renaming] ?? [];
    const known = table[id];
    if (known !== undefined) return known;
    const to = renamings[renaming] ?? [];
    const at = (position: number) => to[position] ?? noPeerAt;
    const packet = this.of(id);
    const made = this.intern({
      ...packet,
      from: at(packet.from),
      to: at(packet.to),
      factLeader: at(packet.factLeader),
      named: at(packet.named),
    });
    table[id] = made;
    return made;
  }

  /** Returns the same request, for a round that its sender no longer awaits. */
  unawaited(id: number): number {
    return (this.#unawaited[id] ??= this.intern({ ...this.of(id), awaited: false }));
  }

  /** Returns the same reply, with the fields in `change` replaced. */
  changed(id: number, change: Partial<Packet>): number {
    return this.intern({ ...this.of(id), ...change });
  }

  /** Returns the same reply after its lease has expired. */
  expired(id: number): number {
    return (this.#expired[id] ??= this.intern({ ...this.of(id), grants: false }));
  }
}

export function describePacket(packet: Packet, name: (position: number) => string): string {
  const { kind, epoch, factEpoch, factLeader, named } = packet;
  const fact = `fact ${factEpoch}${factLeader === noPeerAt ? "" : ` of ${name(factLeader)}`}`;
  const details: Record<PacketKind, string> = {
    probe: "probe",
    prepare: `prepare(${epoch})`,
    newEpoch: `newEpoch(${epoch})`,
    commit: `commit(${fact})`,
    handover: `handover(${epoch}${named === noPeerAt ? "" : `, to ${name(named)}`})`,
    nack: `nack(at ${epoch})`,
    probed: `probed(at ${epoch}, leader ${named === noPeerAt ? "none" : name(named)})`,
    promise: `promise(at ${epoch}, ${fact})`,
    ok: `ok(at ${epoch})`,
    granted: `granted(at ${epoch}${packet.grants ? "" : ", run out"})`,
  };
  const from = packet.from === packet.to ? "somebody" : name(packet.from);
  return `${details[kind]} ${from}->${name(packet.to)}${packet.awaited ? "" : " (late)"}`;
}

/** Returns the name that a peer uses for a fact's leader. */
export function nameOf(local: number): string {
  return localNames[local] ?? "";
}
