/** Which cluster a command talks to: named by options, or the one that `quorate up` runs on the data directory. */
import type { Command } from "commander";
import { QuorateError } from "#machines/protocol/errors";
import type { ClientOptions, ConnectionOptions, QuorateClient } from "#services/client/public-types";
import { readConfiguration } from "./wiring/nats-target.ts";
import type { Terminal } from "./output.ts";
import { name, wholeNumber } from "./parse.ts";
import { readUpFile } from "./up/up-file.ts";

export type Connect = (options: ClientOptions) => Promise<QuorateClient>;

/** How a command reaches NATS. */
export interface NatsFlags {
  readonly nats?: string;
  readonly user?: string;
  readonly config?: string;
}

export interface TargetOptions extends NatsFlags {
  readonly cluster?: string;
  readonly data: string;
  readonly timeout: number;
  readonly json?: true;
}

/** Credentials come from the environment or a file, since others can see the arguments of a process. */
export function withNatsFlags(
  command: Command,
  servers = "else: up.json below --data, else NATS_URL",
  who: "client" | "node" = "client",
): Command {
  command
    .option("--nats <urls>", `the NATS servers of the cluster, with commas (${servers})`)
    .option("--config <file>", "a JSON file with servers and credentials (else QUORATE_CONFIG)");
  if (who === "client")
    command.option(
      "--user <name>",
      "your name in the NATS server's permissions (else QUORATE_USER, the NATS user, or any)",
    );
  return command;
}

export function connectionOf({ nats, user, config }: NatsFlags): ConnectionOptions {
  return {
    ...(nats === undefined ? {} : { servers: nats }),
    ...(user === undefined ? {} : { user }),
    ...(config === undefined ? {} : { config }),
  };
}

export function withTargetOptions(command: Command, timeoutMs = 5000): Command {
  return withNatsFlags(command)
    .option("--cluster <name>", "the cluster (else: the one of up.json, else demo)", name)
    .option("--data <dir>", 'the directory of a cluster that "quorate up" runs', ".quorate")
    .option("--timeout <ms>", "give up after this many milliseconds", wholeNumber(1, 86_400_000), timeoutMs)
    .option("--json", "print JSON, errors too");
}

/** @throws QuorateError CONFIG when neither options nor up.json name a server that can be reached. */
export function findTarget(options: TargetOptions, env: Terminal["env"]): ClientOptions {
  const { nats, timeout: timeoutMs } = options;
  const file = readConfiguration(options.config, env);
  const cluster = options.cluster ?? (env["QUORATE_CLUSTER"] || file.cluster);
  const connection = connectionOf(options);
  if (nats !== undefined) return { ...connection, cluster: cluster ?? "demo", timeoutMs };
  const up = readUpFile(options.data);
  if (up !== undefined && up.nats.url === null)
    throw new QuorateError(
      "CONFIG",
      `the cluster on ${options.data} runs inside one process without NATS, so no other process can reach it; install nats-server (or name one with --nats) and start "quorate up" again`,
    );
  const servers = up?.nats.url ?? (env["NATS_URL"] || file.servers);
  // `connect` then tries the default port of NATS on this machine.
  if (servers === undefined && cluster !== undefined) return { ...connection, cluster, timeoutMs };
  if (servers === undefined)
    throw new QuorateError(
      "CONFIG",
      `no cluster is known here: ${options.data}/up.json is absent; start one with "quorate up", or name one with --nats URL --cluster NAME`,
    );
  return { ...connection, servers, cluster: cluster ?? up?.cluster ?? "demo", timeoutMs };
}

/** Connects, runs `work`, and closes whatever comes of it. */
export async function withClient<T>(
  connect: Connect,
  options: TargetOptions,
  env: Terminal["env"],
  work: (client: QuorateClient) => Promise<T>,
): Promise<T> {
  const client = await connect(findTarget(options, env));
  try {
    return await work(client);
  } finally {
    await client.close();
  }
}
