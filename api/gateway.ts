/** The entry `quorate/gateway`: answers JSON requests over NATS. See docs/guides/GATEWAY.md. */
import "./wiring/text-globals.ts";
import "./wiring/bundled-require.ts";
import type { ClientOptions } from "#services/types/public-types";
import { logOf } from "./wiring/assemble-client.ts";
import { serveGateway } from "./wiring/gateway-wiring.ts";
import { findTestCluster } from "./wiring/test-clusters.ts";
import { checkClientOptions, refuse } from "./wiring/validate.ts";

/** The options of `startGateway`. */
export interface GatewayOptions extends ClientOptions {
  /**
   * The size limit of a reply whose request names none, in bytes from 1,024. Set it to the lowest `max_payload` of your
   * leaf nodes. Default: QUORATE_MAX_REPLY_BYTES, or else the server's `max_payload`.
   */
  readonly maxReplyBytes?: number | undefined;
}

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
export async function startGateway(options: GatewayOptions): Promise<Gateway> {
  checkClientOptions(options, "startGateway", ["maxReplyBytes"]);
  if (findTestCluster(options) !== undefined) refuse("a gateway needs a NATS server, and a test cluster has none");
  return serveGateway(options, logOf(options.log));
}
