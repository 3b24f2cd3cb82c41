/** `quorate nats-config`: a configuration of nats-server in which each user can do what its role needs, and no more. */
import { randomBytes } from "node:crypto";
import type { Command } from "commander";
import { nodesUser } from "#machines/protocol/identifiers";
import { permissionsOf, type Role } from "#transport/permissions";
import { type Terminal, UsageError } from "../output.ts";
import { name, nameList, wholeNumber } from "../parse.ts";

interface NatsConfigOptions {
  readonly cluster: string;
  readonly users: readonly string[];
  /** Default: `ops`, if that is one of the users. */
  readonly operators?: readonly string[];
  readonly port: number;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsCa?: string;
}

export function addNatsConfigCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command("nats-config")
    .description("print a configuration of nats-server with a user for nodes, and others for clients and operators")
    .requiredOption("--users <names>", "the users, like nodes,app,ops: nodes is that of all nodes", nameList)
    .option("--operators <names>", "which of them may change the cluster and see its traces (else: ops)", nameList)
    .option("--cluster <name>", "the cluster", name, "demo")
    .option("--port <port>", "where the server listens", wholeNumber(1, 65_535), 4222)
    .option("--tls-cert <file>", "the server's certificate; without TLS others on the network can read passwords")
    .option("--tls-key <file>", "the key of that certificate")
    .option("--tls-ca <file>", "clients must have a certificate that this authority has signed");
  command.addHelpText(
    "after",
    `
Example:
  (umask 077; quorate nats-config --users nodes,app,ops > nats.conf)
  nats-server -c nats.conf

Passwords are new at each call. docs/ACCESS.md describes the roles.
`,
  );
  command.action(() => {
    const options = command.opts<NatsConfigOptions>();
    terminal.out(natsConfig(options));
    if (options.operators === undefined && !options.users.includes("ops"))
      terminal.err(
        "warning: no user is an operator, so only nodes can change the cluster; name one with --operators\n",
      );
  });
}

/** @throws UsageError */
export function natsConfig(options: NatsConfigOptions): string {
  const { cluster, users, operators = ["ops"], port } = options;
  const stranger = options.operators?.find((operator) => !users.includes(operator));
  if (stranger !== undefined) throw new UsageError(`--operators names ${stranger}, which is not one of --users`);
  if (!users.includes(nodesUser)) throw new UsageError(`--users needs ${nodesUser}, the user of all nodes`);
  if (operators.includes(nodesUser)) throw new UsageError(`${nodesUser} is no operator: it may do everything already`);
  const lines = users.map((user) => {
    const role: Role = user === nodesUser ? "node" : operators.includes(user) ? "operator" : "client";
    const { publish, subscribe } = permissionsOf(role, cluster, user);
    return `      # ${role}
      { user: ${text(user)}, password: ${text(randomBytes(24).toString("base64url"))}, permissions: {
          publish: ${list(publish)}
          subscribe: ${list(subscribe)} } }
`;
  });
  return `# nats-server for the Quorate cluster ${cluster}. It holds passwords: only the server may read this file.
port: ${port}
${tlsBlock(options)}accounts {
  # JetStream stays off in this account: whoever may create a stream can read and send on all subjects of the account.
  QUORATE {
    users: [
${lines.join("")}    ]
  }
}
`;
}

function tlsBlock({ tlsCert, tlsKey, tlsCa }: NatsConfigOptions): string {
  if (tlsCert === undefined && tlsKey === undefined && tlsCa === undefined) return "";
  if (tlsCert === undefined || tlsKey === undefined) throw new UsageError("TLS needs --tls-cert and --tls-key");
  const clients = tlsCa === undefined ? "" : `\n  ca_file: ${text(tlsCa)}\n  verify: true`;
  return `tls {\n  cert_file: ${text(tlsCert)}\n  key_file: ${text(tlsKey)}${clients}\n}\n`;
}

function text(value: string): string {
  return JSON.stringify(value);
}

function list(values: readonly string[]): string {
  return `[${values.map(text).join(", ")}]`;
}
