/** Lets `connect` find a cluster of `quorate/testing` by the URL in its `clientOptions`, without importing any of it. */
import process from "node:process";
import { QuorateError } from "#common/errors";
import type { ClientOptions, QuorateClient } from "#services/types/public-types";

type Connect = (options: ClientOptions) => Promise<QuorateClient>;

export const testClusterScheme = "quorate-test://";

/** The registry is global, because a test and the code under test may load different copies of this module, as after `jest.resetModules()`. */
const registry = Symbol.for("quorate.testClusters");

/** The running test clusters of this thread, by URL. */
export function testClusters(): Map<string, Connect> {
  return ((globalThis as { [registry]?: Map<string, Connect> })[registry] ??= new Map());
}

/**
 * Returns the function that connects to a test cluster, if `servers` (or else NATS_URL) is the URL of one. Otherwise returns undefined.
 * @throws QuorateError CLOSED if that cluster does not run in this thread.
 */
export function findTestCluster(options: ClientOptions): Connect | undefined {
  if (options.connection !== undefined) return undefined;
  const servers: unknown = options.servers ?? process.env["NATS_URL"];
  const url: unknown = Array.isArray(servers) && servers.length === 1 ? servers[0] : servers;
  if (typeof url !== "string" || !url.startsWith(testClusterScheme)) return undefined;
  const connect = testClusters().get(url);
  if (connect !== undefined) return connect;
  throw new QuorateError("CLOSED", "the test cluster is stopped, or runs in another process, thread or test file");
}
