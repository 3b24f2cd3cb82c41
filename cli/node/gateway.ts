/** Starts the gateway of a command, with a log on standard error. Only the commands that run one load its code. */
import type { Gateway, GatewayOptions } from "#api/gateway";
import type { Environment } from "#api/wiring/nats-target";
import type { NodeOptions } from "#services/types/public-types";

export type LogLevel = NonNullable<NodeOptions["logLevel"]>;

export async function startLoggingGateway(
  options: GatewayOptions,
  level: LogLevel,
  env: Environment,
): Promise<Gateway> {
  const [{ serveGateway }, { makeLog }] = await Promise.all([
    import("#api/wiring/gateway-wiring"),
    import("#api/wiring/log"),
  ]);
  return serveGateway(options, makeLog(level, { cluster: options.cluster, part: "gateway" }), env);
}
