/** Warns of a memory or an index that fills, and of tombstones that stay, as a part of the node's findings (status.ts). */
import type { Finding, Findings } from "#protocol/cluster/health";
import { type EnsembleName, type NodeName, nodeOf } from "#protocol/identifiers";
import type { Storage } from "#protocol/ports";
import type { PeerHost } from "../consensus/peer-host.ts";
import { fullIndexBytes } from "../consensus/space/index-room.ts";
import { maxIndexBytes } from "../storage/index/rows.ts";
import type { MemorySpace } from "../storage/space/memory-space.ts";
import { inMebibytes } from "./disk-findings.ts";

export interface MemorySources {
  readonly name: NodeName;
  readonly storage: Pick<Storage, "size" | "rowBytes">;
  readonly memorySpace?: MemorySpace | undefined;
}

type PeerFacts = Pick<PeerHost, "ensemble" | "id" | "reapBlockers">;

/** Fewer tombstones than this are not worth a warning. */
const minBlockedTombstones = 256;

export function memoryFindings(
  { name, storage, memorySpace }: MemorySources,
  peers: readonly PeerFacts[],
): Partial<Findings> {
  const ofEnsembles = peers.flatMap((peer) => [
    ...ensembleWarnings(peer.ensemble, storage.rowBytes(peer.id)),
    ...reapWarnings(peer, storage),
  ]);
  return { warnings: [...memoryWarnings(name, memorySpace), ...ofEnsembles] };
}

/** A full memory is no problem of readiness, because the remedy may be a rolling restart with a higher limit. */
export function memoryWarnings(node: NodeName, memory: MemorySpace | undefined): Finding[] {
  if (memory?.isFilling !== true) return [];
  const { usedBytes, limitBytes, indexBytes, capacityBytes, workingLimitBytes } = memory;
  const process = `its process takes ${inMebibytes(usedBytes)} of ${inMebibytes(limitBytes)} (memoryLimitBytes)`;
  if (!memory.isEnforced) {
    const need = `an empty node needs ${inMebibytes(workingLimitBytes)} under load. Add memory. No write is refused`;
    return [{ kind: "memory-filling", message: `the memory of ${node} is too small: ${process}, and ${need}` }];
  }
  const keys = `its keys take ${inMebibytes(indexBytes)} of at most ${inMebibytes(capacityBytes)}`;
  const remedy = memory.isDueToKeys
    ? "Add memory, delete keys, or spread them over more nodes"
    : "Deleting keys would not free enough: add memory, or reduce the load or what else runs in the process";
  const state = memory.isFull ? "full" : "filling";
  const end = memory.isFull
    ? "It takes new keys again by itself when it has room"
    : "When it is full, new keys can fail with NO_SPACE";
  return [
    {
      kind: `memory-${state}`,
      message: `the memory of ${node} is ${state}: ${process}, and ${keys}. ${remedy}. ${end}`,
    },
  ];
}

function reapWarnings({ ensemble, id, reapBlockers }: PeerFacts, storage: MemorySources["storage"]): Finding[] {
  const tombstones = reapBlockers.length === 0 ? 0 : (storage.size(id)?.tombstones ?? 0);
  if (tombstones < minBlockedTombstones) return [];
  const cause = `until all members confirm them, and waits for ${reapBlockers.map(nodeOf).join(", ")}`;
  const remedy = "Start that node, let it finish its copy, or remove it";
  const message = `${ensemble} keeps the tombstones of ${tombstones} deleted keys in memory ${cause}. ${remedy}`;
  return [{ kind: "reaping-blocked", ensemble, message }];
}

function ensembleWarnings(ensemble: EnsembleName, bytes: number): Finding[] {
  if (bytes < maxIndexBytes / 2) return [];
  const remedy = "Delete keys, or spread them over a keyspace";
  const [kind, text] =
    bytes < fullIndexBytes
      ? ["index-filling", `is filling: it has ${inMebibytes(bytes)}. At ${inMebibytes(fullIndexBytes)}, new`]
      : ["index-full", `is full: it has ${inMebibytes(bytes)}. New`];
  return [{ kind, ensemble, message: `the index of ${ensemble} ${text} keys fail with NO_SPACE. ${remedy}` }];
}
