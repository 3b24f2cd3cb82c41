/** Tells inspectors what no chart shows: the node's vital signs, and the members that the cluster state lists. */
import type { ClusterState } from "#machines/protocol/cluster/cluster-state";
import { nodeOf } from "#machines/protocol/identifiers";
import type { NodeVitals } from "#machines/protocol/trace";
import type { DiskSpace } from "../storage/space/disk-space.ts";
import type { Metrics } from "../runtime/metrics.ts";
import type { Tracer } from "../runtime/tracer.ts";
import type { MemorySpace } from "../storage/space/memory-space.ts";

export interface ReportPorts {
  readonly name: string;
  readonly metrics: Metrics;
  readonly space: DiskSpace | undefined;
  readonly memorySpace?: MemorySpace | undefined;
  uptimeMs(): number;
  state(): ClusterState | null;
}

const maxEnsembles = 1000;

export function reportToInspectors(tracer: Tracer, ports: ReportPorts): void {
  const { name, metrics, space } = ports;
  tracer.report(`vitals:${name}`, (): NodeVitals => {
    const disk = space?.size && {
      freeBytes: space.size.freeBytes,
      totalBytes: space.size.totalBytes,
      reserveBytes: space.reserveBytes,
    };
    return {
      uptimeMs: Math.floor(ports.uptimeMs()),
      disk: disk ?? null,
      memory: memoryOf(ports.memorySpace),
      load: metrics.load(),
    };
  });
  // Each line has the name of an ensemble, and then those of its nodes.
  tracer.report(`members:${name}`, () => {
    const state = ports.state();
    if (state === null) return undefined;
    const ensembles = state.ensembles.filter(({ deleted, shards }) => !deleted && shards === undefined);
    const lines = ensembles
      .slice(0, maxEnsembles)
      .map((one) => [one.name, ...(one.views[0] ?? []).map(nodeOf)].join(" "));
    const nodes = state.members.nodes.map((member) => member.name);
    // A node that has not joined yet knows no members.
    return nodes.length === 0 ? { lines } : { lines, nodes };
  });
}

function memoryOf(memory: MemorySpace | undefined): NonNullable<NodeVitals["memory"]> | null {
  if (memory === undefined || memory.limitBytes === Infinity) return null;
  const { usedBytes, limitBytes, isFull } = memory;
  return { usedBytes, limitBytes, isFull, freeBytes: memory.room()?.freeBytes ?? null };
}
