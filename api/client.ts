/**
 * The package's entry `quorate/client`: connects a client to a cluster. It loads neither the store nor the statecharts of a node.
 * docs/API.md describes it all.
 */
import "./wiring/bundled-require.ts";
import type { ClientOptions, QuorateClient, WithServers } from "#machines/protocol/public-types";
import { assembleClient, natsBus } from "./wiring/client-wiring.ts";
import { checkClientOptions } from "./wiring/validate.ts";

export { type ErrorCode, QuorateError } from "#machines/protocol/errors";
export { atom } from "#machines/protocol/ring-key";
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
  NatsOptions,
  NewEnsemble,
  QuorateClient,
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
export { RingError } from "#services/features/ring/client/ring-error";

/**
 * Connects a client. It reconnects by itself for as long as it is open.
 * @throws QuorateError CONFIG (an option), UNAVAILABLE (no NATS server answers).
 */
export async function connect(options: WithServers<ClientOptions>): Promise<QuorateClient> {
  checkClientOptions(options);
  return assembleClient(options, natsBus(options));
}
