/** The entry `quorate/gateway`: answers JSON requests over NATS. See docs/guides/GATEWAY.md. */
import "./wiring/text-globals.ts";
import "./wiring/bundled-require.ts";
import type { ClientOptions, WithServers } from "#services/types/public-types";
import { logOf } from "./wiring/assemble-client.ts";
import { serveGateway } from "./wiring/gateway-wiring.ts";
import { findTestCluster } from "./wiring/test-clusters.ts";
import { checkClientOptions, refuse } from "./wiring/validate.ts";

/** A running gateway. */
export interface Gateway {
  /** Takes no more requests, answers those in progress, and closes the gateway's own connections. */
  stop(): Promise<void>;
  /** Asks the nodes, and resolves with the reasons why the gateway cannot serve. It is ready if there is none. */
  problems(): Promise<string[]>;
  /** Resolves with the gateway's metrics, in the text format of Prometheus. */
  metrics(): Promise<string>;
}

/**
 * Starts a gateway, and resolves when it takes requests. It does not wait for the cluster's nodes. Give it the login
 * of the nodes. It acts as the user of each request's subject, so the option `user` has no effect.
 * @throws QuorateError CONFIG (a bad option), UNAVAILABLE (no NATS server responds), FORBIDDEN (the login may not
 *   subscribe to the requests).
 * @example
 * const gateway = await startGateway({ cluster: "shop", servers: "nats://127.0.0.1:4222" });
 * await gateway.stop();
 */
export async function startGateway(options: WithServers<ClientOptions>): Promise<Gateway> {
  checkClientOptions(options, "startGateway");
  if (findTestCluster(options) !== undefined) refuse("a gateway needs a NATS server, and a test cluster has none");
  return serveGateway(options, logOf(options.log));
}
