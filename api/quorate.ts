/** The package's entry: runs a node in this process, or connects a client to a cluster. docs/API.md describes it all. */
import "./wiring/bundled-require.ts";
import type { NodeOptions, QuorateNode, WithServers } from "#machines/protocol/public-types";
import { natsBus } from "./wiring/client-wiring.ts";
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
  Counter,
  Election,
  EnsembleClient,
  EnsembleConfig,
  EnsembleStatus,
  Entry,
  Leader,
  LeaderEvent,
  ListOptions,
  Listing,
  Lock,
  LockOptions,
  Logger,
  MemberChange,
  MembershipStatus,
  Mirror,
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
  Selector,
  Semaphore,
  Session,
  SessionOptions,
  Snapshot,
  Term,
  UserRights,
  VnodeAnswer,
  Watch,
  WatchEvent,
  WatchOptions,
  WriteOptions,
} from "#machines/protocol/public-types";

/**
 * Starts one node in this process. Resolves when its store is open and verified and its peers run; `ready` tells when an
 * ensemble has a leader.
 * @throws QuorateError CONFIG (an option or setting), UNAVAILABLE (no NATS server answers), LOCKED (another process uses
 * `dataDir`), CORRUPT (what the store holds does not verify and cannot be repaired).
 */
export async function startNode(options: WithServers<NodeOptions>): Promise<QuorateNode> {
  checkNodeOptions(options);
  if (options.thread === true) return (await import("./thread/thread.ts")).startInThread(options);
  const makeBus = natsBus(options);
  // A program that only connects, and a bundle of one, must not need LevelDB's native module.
  return (await import("./wiring/node-wiring.ts")).assembleNode(options, makeBus);
}
