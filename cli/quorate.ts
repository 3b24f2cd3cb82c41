/** The package's entry: runs a node in this process, or connects a client to a cluster. docs/API.md describes it all. */
import type { NodeOptions, QuorateNode } from "#services/client/public-types";
import { natsBus } from "./wiring/client-wiring.ts";
import { assembleNode } from "./wiring/node-wiring.ts";
import { checkNodeOptions } from "./wiring/validate.ts";

export { atom, connect, type ErrorCode, QuorateError, RingError } from "./client.ts";
export type { Settings } from "#machines/protocol/settings";
export type {
  AccessRules,
  AdminClient,
  CallOptions,
  ClientOptions,
  ClusterStatus,
  ConnectionEvent,
  ConnectionOptions,
  EnsembleClient,
  EnsembleConfig,
  EnsembleStatus,
  Entry,
  LeaderEvent,
  Logger,
  MemberChange,
  MembershipStatus,
  Modifier,
  NatsOptions,
  NewEnsemble,
  NodeOptions,
  NodeStatus,
  QuorateClient,
  QuorateNode,
  RingCallOptions,
  RingClient,
  RingOptions,
  UserRights,
  VnodeAnswer,
} from "#services/client/public-types";

/**
 * Starts one node in this process. Resolves when its store is open and verified and its peers run; `ready` tells when an
 * ensemble has a leader.
 * @throws QuorateError CONFIG (an option or setting), UNAVAILABLE (no NATS server answers), LOCKED (another process uses
 * `dataDir`), CORRUPT (what the store holds does not verify and cannot be mended).
 */
export async function startNode(options: NodeOptions): Promise<QuorateNode> {
  checkNodeOptions(options);
  if (options.thread === true) return (await import("./node/thread.ts")).startInThread(options);
  return assembleNode(options, natsBus(options));
}
