/** Warns of indexes that come near the memory of the process or their own limit, as a part of the node's findings (status.ts). */
import type { Finding, Findings } from "#machines/protocol/cluster/health";
import type { EnsembleName, NodeName } from "#machines/protocol/identifiers";
import type { Storage } from "#machines/protocol/ports";
import type { PeerHost } from "../consensus/peer-host.ts";
import { fullIndexBytes } from "../consensus/space/index-room.ts";
import { maxIndexBytes } from "../storage/index/rows.ts";
import { inMebibytes } from "./disk-findings.ts";

export interface MemorySources {
  readonly name: NodeName;
  readonly storage: Pick<Storage, "indexBytes" | "rowBytes">;
  readonly memoryLimit?: (() => number) | undefined;
}

export function memoryFindings(
  { name, storage, memoryLimit }: MemorySources,
  peers: readonly Pick<PeerHost, "ensemble" | "id">[],
): Partial<Findings> {
  const ofNode = nodeWarnings(name, storage.indexBytes?.() ?? 0, memoryLimit?.() ?? Infinity);
  const ofEnsembles = peers.flatMap(({ ensemble, id }) => ensembleWarnings(ensemble, storage.rowBytes?.(id) ?? 0));
  return { warnings: [...ofNode, ...ofEnsembles] };
}

function nodeWarnings(node: NodeName, bytes: number, limitBytes: number): Finding[] {
  if (bytes <= limitBytes / 2) return [];
  const share = `${inMebibytes(bytes)} of the ${inMebibytes(limitBytes)} that its process may use`;
  const remedy = "Add memory, or spread the keys over more nodes";
  return [
    { kind: "memory-filling", message: `the memory of ${node} is filling: its indexes take ${share}. ${remedy}` },
  ];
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
