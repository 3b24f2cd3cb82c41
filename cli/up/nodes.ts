/** The nodes of `quorate up`: a process each over NATS, or all in this process without it. */
import { join } from "node:path";
import { QuorateError } from "#common/errors";
import type { Settings } from "#protocol/settings";
import { enterCluster, untilReady } from "#services/node/join-cluster";
import type { NodeOptions, QuorateNode } from "#services/types/public-types";
import type { NodePlan } from "./children.ts";
import { NodeProcesses } from "./node-processes.ts";
import { systemClock } from "#api/wiring/system-ports";
import { type ClusterFile, type UpNode, writeClusterFile } from "../input/up-file.ts";
import type { UpNetwork } from "./network.ts";
import type { UpReporter } from "./reporter.ts";
import { assembleNode } from "#api/wiring/node-wiring";

export interface UpNodes {
  readonly list: readonly UpNode[];
  /** Resolves when all peers lead or follow; rejects when a node ends before. */
  readonly ready: Promise<void>;
  readonly logDirectory: string;
  unready(): string[];
  /** Null when all nodes share this process. */
  readonly processes: NodeProcesses | null;
  /** Turns on the restart of nodes that exit. */
  watch(): void;
}

export interface StartNodesOptions {
  readonly directory: string;
  readonly plan: ClusterFile;
  /** Fires when `up` is told to stop. */
  readonly stop: AbortSignal;
  readonly network: UpNetwork;
  readonly settings: Partial<Settings>;
  readonly logLevel: NonNullable<NodeOptions["logLevel"]>;
  readonly reporter: UpReporter;
  /** Called when a node has another pid. */
  readonly changed: (nodes: readonly UpNode[]) => void;
  /** Receives a step that stops all started nodes, even if this call fails. */
  readonly undo: (() => Promise<void> | void)[];
}

/** @throws the error of the first node that fails. */
export function startNodes(options: StartNodesOptions): Promise<UpNodes> {
  return options.network.url === null ? startInside(options) : startProcesses(options, options.network.url);
}

async function startProcesses(options: StartNodesOptions, url: string): Promise<UpNodes> {
  const { network, reporter, plan, changed } = options;
  const processes = new NodeProcesses({
    firstMembers: plan.nodes,
    added: plan.added ?? [],
    planOf: (name) => planNode(options, name, url),
    saveAdded: (added) => writeClusterFile(options.directory, { ...plan, added }),
    network,
    reporter,
    changed,
  });
  options.undo.push(() => processes.stop());
  const readies = await processes.start();
  return {
    ...follow(processes.list, readies, reporter),
    logDirectory: join(options.directory, "logs"),
    watch: () => processes.watch(),
    processes,
  };
}

async function startInside(options: StartNodesOptions): Promise<UpNodes> {
  const { network, plan, settings, logLevel } = options;
  const isFirst = (name: string): boolean => plan.nodes.includes(name);
  // An added node may have been removed since.
  const unlessRemoved =
    (name: string) =>
    (error: unknown): undefined => {
      if (isFirst(name) || !(error instanceof QuorateError) || error.code !== "NOT_A_MEMBER") throw error;
    };
  const results = await Promise.allSettled(
    [...plan.nodes, ...(plan.added ?? [])].map((name) =>
      assembleNode(
        {
          name,
          cluster: plan.cluster,
          dataDir: dataDirectory(options, name),
          members: isFirst(name) ? plan.nodes : [],
          settings,
          // Embedded nodes share the terminal with the results, so they log only warnings and errors by default.
          logLevel: logLevel === "info" ? "warn" : logLevel,
        },
        network.makeBus,
      ).catch(unlessRemoved(name)),
    ),
  );
  const started = results.flatMap((result) => (result.status === "fulfilled" ? (result.value ?? []) : []));
  options.undo.push(async () => void (await Promise.all(started.map((node) => node.stop()))));
  for (const result of results) if (result.status === "rejected") throw result.reason;
  const list = started.map(({ name }) => ({ name, pid: process.pid, dataDir: dataDirectory(options, name) }));
  const ready = async (node: QuorateNode): Promise<void> => {
    await enterCluster(
      node,
      isFirst(node.name) ? { kind: "members" } : { kind: "join", nodes: plan.nodes },
      options.stop,
      systemClock,
    );
    await untilReady(node, options.stop, systemClock);
  };
  return {
    ...follow(
      list,
      started.map((node) => ready(node).catch(unlessRemoved(node.name))),
      options.reporter,
    ),
    logDirectory: "(this terminal)",
    watch: () => undefined,
    processes: null,
  };
}

/** Reports each node when it is ready, and signals when all are. */
function follow(
  list: readonly UpNode[],
  readies: readonly Promise<void>[],
  reporter: UpReporter,
): Pick<UpNodes, "list" | "ready" | "unready"> {
  const left = new Set(list.map(({ name }) => name));
  const each = list.map(async (node, n) => {
    await readies[n];
    left.delete(node.name);
    reporter.nodeReady(node);
  });
  const ready = Promise.all(each).then(() => undefined);
  // The rejection is marked as handled, because the promise is never awaited if another part of the start fails.
  ready.catch(() => undefined);
  return { list, ready, unready: () => [...left] };
}

function dataDirectory({ directory }: StartNodesOptions, name: string): string {
  return join(directory, "nodes", name);
}

function planNode(options: StartNodesOptions, name: string, url: string): NodePlan {
  const { plan, settings, logLevel, directory } = options;
  const dataDir = dataDirectory(options, name);
  const args = ["--name", name, "--cluster", plan.cluster, "--data", dataDir];
  args.push(plan.nodes.includes(name) ? "--members" : "--join", plan.nodes.join(","));
  for (const [setting, value] of Object.entries(settings)) args.push("--set", `${setting}=${JSON.stringify(value)}`);
  if (logLevel !== "info") args.push("--log-level", logLevel);
  const logFile = join(directory, "logs", `${name}.log`);
  return { name, dataDir, logFile, url, args, environment: options.network.environment };
}
