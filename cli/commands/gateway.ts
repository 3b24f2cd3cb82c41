/** `quorate gateway`: one gateway in this process, until it is told to stop. */
import type { Command } from "commander";
import { minReplyBytes } from "#gateway/limits";
import { type Address, address, duration, name, oneOf, size } from "../input/parse.ts";
import { findTarget, type TargetOptions, withNatsFlags } from "../input/target.ts";
import { type LogLevel, startLoggingGateway } from "../node/gateway.ts";
import { serveHealth } from "../node/health.ts";
import { optimizeEarly } from "../node/optimize-early.ts";
import { startWithNats } from "../node/start-with-nats.ts";
import { whenStopRequested } from "../node/stop-request.ts";
import { type Terminal, toJson } from "../terminal/output.ts";

interface GatewayFlags extends TargetOptions {
  readonly logLevel: LogLevel;
  readonly metrics?: Address;
  readonly maxReplyBytes?: number;
}

export function addGatewayCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command("gateway")
    .description("answer JSON requests over NATS, for services in any language, until SIGINT or SIGTERM");
  withNatsFlags(command, undefined, "node")
    .option("--cluster <name>", "the cluster (else: that of --config, QUORATE_CLUSTER or quorate up, else demo)", name)
    .option("--data <dir>", 'the directory of a cluster that "quorate up" runs (else: .quorate)')
    .option(
      "--timeout <duration>",
      "the timeout of requests without timeoutMs (else: the nodes' requestTimeoutMs)",
      duration(1, 86_400_000),
    )
    .option(
      "--max-reply-bytes <size>",
      "the lowest max_payload of your leaf nodes, like 1MiB (else: QUORATE_MAX_REPLY_BYTES, or that of the server)",
      size(minReplyBytes, 2 ** 30),
    )
    .option(
      "--log-level <level>",
      "debug, info, warn, error or silent",
      oneOf(["debug", "info", "warn", "error", "silent"]),
      "info",
    )
    .option("--metrics <[host:]port>", "answer /live, /ready and /metrics over HTTP, like 0.0.0.0:9465", address)
    .option("--json", "print JSON, errors too");
  command.addHelpText(
    "after",
    `
Example:
  quorate gateway --cluster demo

Give it the login of the nodes. Several gateways share the requests. docs/guides/GATEWAY.md describes the calls.
`,
  );
  command.action(async () => {
    const options = command.opts<GatewayFlags>();
    const target = findTarget(options, terminal.env);
    const stopped = whenStopRequested();
    const health = options.metrics && (await serveHealth("the gateway", options.metrics, ["quorate_gateway_ready"]));
    try {
      const gateway = await startWithNats("the gateway", stopped, terminal, () =>
        startLoggingGateway({ ...target, maxReplyBytes: options.maxReplyBytes }, options.logLevel, terminal.env),
      );
      health?.started({
        status: async () => ({ problems: await gateway.problems() }),
        metrics: () => gateway.metrics(),
      });
      optimizeEarly();
      terminal.out(
        options.json === true ? `${toJson({ event: "ready", cluster: target.cluster })}\n` : "gateway ready\n",
      );
      await stopped;
      await gateway.stop();
    } finally {
      health?.close();
    }
  });
}
