/** Answers the page's question for the nodes by zone, and for the running moves. */
import { keyspaceOf, parseShard } from "#protocol/cluster/keyspace";
import type { Json } from "#protocol/trace";
import { nodeLoads } from "#services/client/placement-status";
import { internalsOf } from "#services/cluster/client-internals";
import type { ClusterStatus, QuorateClient } from "#services/types/public-types";
import type { CommandPort } from "#visualizer/server/commands";
import {
  type PlacedNode,
  placementCommand,
  type PlacementView,
  planCommand,
  type PlanView,
} from "#visualizer/cluster/placement-view";
import { peersCommand } from "#visualizer/cluster/peer-facts";
import { text } from "./inspector-commands.ts";

const timeoutMs = 2000;
const planTimeoutMs = 10_000;

export function placementViewOf(status: ClusterStatus): PlacementView {
  const { versions, leaving = [], moves = [], paused = false } = status;
  const stateOf = (node: string): PlacedNode["state"] => {
    if (!Object.hasOwn(versions, node)) return "down";
    return leaving.includes(node) ? "leaving" : "running";
  };
  const zones = new Map<string, PlacedNode[]>();
  for (const { zone, ...load } of nodeLoads(status))
    zones.set(zone, [
      ...(zones.get(zone) ?? []),
      { ...load, state: stateOf(load.node), release: versions[load.node]?.release ?? "" },
    ]);
  const notShards = Object.keys(status.ensembles).filter(
    (name) => parseShard(name) !== undefined && keyspaceOf(name, status.keyspaces) === undefined,
  );
  return {
    zones: Array.from(zones, ([zone, nodes]) => ({ zone, nodes })),
    moves,
    isPaused: paused,
    notShards,
    findings: status.health ?? { problems: [], warnings: [] },
    silent: Object.entries(status.ensembles).flatMap(([name, { views }]) => (views.length === 0 ? name : [])),
  };
}

/** Pages that ask at the same time share one survey. */
export function placementCommands(client: QuorateClient): Readonly<Record<string, CommandPort>> {
  const shared = (ask: () => Promise<PlacementView | PlanView>): CommandPort => {
    let running: Promise<unknown> | undefined;
    const run = (): Promise<Json> => (running ??= ask().finally(() => (running = undefined))) as Promise<Json>;
    return { changes: false, args: [], run };
  };
  return {
    [placementCommand]: shared(async () => placementViewOf(await client.status({ timeoutMs }))),
    [peersCommand]: {
      changes: false,
      args: ["ensemble"],
      run: async (args) => {
        const ensemble = text(args, "ensemble");
        const found = Object.entries((await client.status({ timeoutMs })).ensembles).find(
          ([name]) => name === ensemble,
        );
        return (found?.[1].peers ?? []) as unknown as Json;
      },
    },
    [planCommand]: shared(() => internalsOf(client.admin).plan({ timeoutMs: planTimeoutMs })),
  };
}
