/** Tells inspectors what no chart shows: the node's vital signs, and the members that the cluster state lists. */
import { type ClusterState, memberNamed } from "#protocol/cluster/cluster-state";
import { nodeOf } from "#protocol/identifiers";
import type { NodeVitals } from "#protocol/trace";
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
  beats(): NonNullable<NodeVitals["beats"]>;
  state(): ClusterState | null;
}

const maxListed = 1000;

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
      beats: ports.beats(),
    };
  });
  tracer.report(`members:${name}`, () => {
    const state = ports.state();
    return state === null ? undefined : membersReport(state);
  });
}

/** Each of the `lines` has the name of an ensemble, and then those of its nodes. */
export function membersReport(state: ClusterState): Record<string, string[]> {
  const lines = state.ensembles
    .filter(({ deleted, shards }) => !deleted && shards === undefined)
    .slice(0, maxListed)
    .map((one) => [one.name, ...(one.views[0] ?? []).map(nodeOf)].join(" "));
  // A node that has not joined yet knows of no removal.
  if (state.members.nodes.length === 0) return { lines };
  // A wiped node has a fence too, but is a member again.
  const removed = state.removed.map(({ name }) => name).filter((name) => memberNamed(state, name) === undefined);
  return { lines, removed: removed.slice(0, maxListed) };
}

function memoryOf(memory: MemorySpace | undefined): NonNullable<NodeVitals["memory"]> | null {
  if (memory === undefined || memory.limitBytes === Infinity) return null;
  const { usedBytes, limitBytes, isFull } = memory;
  return { usedBytes, limitBytes, isFull, freeBytes: memory.room()?.freeBytes ?? null };
}
