/** `quorate nats-config`: a configuration of nats-server in which each user can do what its role needs, and no more. */
import { randomBytes } from "node:crypto";
import { type Command, Option } from "commander";
import { UsageError } from "#common/coded-error";
import { nodesUser } from "#protocol/identifiers";
import { type Permissions, permissionsOf, type Role } from "#transport/permissions";
import type { Terminal } from "../terminal/output.ts";
import { name, nameList, oneOf, wholeNumber } from "../input/parse.ts";

/** How an existing server authenticates its applications. docs/operations/ACCESS.md has the steps for each. */
const startingPoints = ["no-users", "user", "token", "users", "accounts", "operator"] as const;

interface User extends Permissions {
  readonly user: string;
  readonly role: Role;
}

interface NatsConfigOptions {
  readonly cluster: string;
  readonly users: readonly string[];
  /** Default: `ops`, if that is one of the users. */
  readonly operators?: readonly string[];
  readonly existing?: (typeof startingPoints)[number];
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
    .addOption(
      new Option("--existing <kind>", `print only what to add to a server that has: ${startingPoints.join(", ")}`)
        .argParser(oneOf(startingPoints))
        .conflicts(["port", "tlsCert", "tlsKey", "tlsCa"]),
    )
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
  quorate nats-config --users nodes,app,ops --existing accounts

Passwords are new at each call. docs/operations/ACCESS.md describes the roles.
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
  const { cluster, existing, port } = options;
  const users = usersOf(options);
  const secret = "It holds passwords: only the server may read this file.";
  if (existing === undefined)
    return `# nats-server for the Quorate cluster ${cluster}. ${secret}
port: ${port}
${tlsBlock(options)}accounts {
${account(users)}}
`;
  switch (existing) {
    case "accounts":
      return `  # Put this inside the server's block "accounts". ${secret}\n${account(users)}`;
    case "no-users":
      return `# Add this to the server's configuration. ${secret}
# A client without credentials stays in the default account, and keeps its streams.
no_auth_user: ${text(anonymous)}
${authorization(cluster, `{ user: ${text(anonymous)}, password: ${text(drawPassword())} }`, users)}`;
    case "user":
    case "users":
      // The server refuses an unknown variable, so it cannot start with a list that would lock the existing users out.
      return `# Replace the server's block "authorization" with this one. ${secret}
# Replace the variable below with the existing ${existing === "user" ? 'user: { user: "NAME", password: "PASSWORD" }' : "users"}
# Existing users with permissions of their own need the same two denials there.
${authorization(cluster, "$EXISTING_USERS", users)}`;
    case "token":
      return `# Change nothing: a server with a token can have no users, and so no permissions.
# Give the token to nodes and clients as NATS_TOKEN. Everybody who has it can read and change all data.
# For permissions, move the applications to a user and a password first. Then use --existing user.
`;
    case "operator":
      return nscCommands(users);
  }
}

/** The user of the clients that send no credentials. It is no valid name in Quorate, so it differs from all of `--users`. */
const anonymous = "no.credentials";

/** @throws UsageError */
function usersOf(options: NatsConfigOptions): User[] {
  const { cluster, users, operators = ["ops"] } = options;
  const stranger = options.operators?.find((operator) => !users.includes(operator));
  if (stranger !== undefined) throw new UsageError(`--operators names ${stranger}, which is not one of --users`);
  if (!users.includes(nodesUser)) throw new UsageError(`--users needs ${nodesUser}, the user of all nodes`);
  if (operators.includes(nodesUser)) throw new UsageError(`${nodesUser} is no operator: it may do everything already`);
  return users.map((user) => {
    const role: Role = user === nodesUser ? "node" : operators.includes(user) ? "operator" : "client";
    return { user, role, ...permissionsOf(role, cluster, user) };
  });
}

function account(users: readonly User[]): string {
  return `  # JetStream stays off in this account: whoever may create a stream can read and send on all subjects of the account.
  QUORATE {
    users: [
${users.map(entry).join("")}    ]
  }
`;
}

/** Keeps all users in the default account, because that account loses JetStream as soon as the server has another one. */
function authorization(cluster: string, others: string, users: readonly User[]): string {
  const deny = `{ deny: ${list(permissionsOf("node", cluster, nodesUser).publish)} }`;
  return `authorization {
  default_permissions: { publish: ${deny}, subscribe: ${deny} }
  users: [
      ${others}
${users.map(entry).join("")}  ]
}
`;
}

function entry({ user, role, publish, subscribe }: User): string {
  return `      # ${role}
      { user: ${text(user)}, password: ${text(drawPassword())}, permissions: {
          publish: ${list(publish)}
          subscribe: ${list(subscribe)} } }
`;
}

/** Names and subjects contain no quote, so single quotes keep the shell from reading `*` and `>`. */
function nscCommands(users: readonly User[]): string {
  const lines = users.map(
    ({ user, publish, subscribe }) =>
      `nsc add user --account QUORATE --name ${user} --allow-pub '${publish.join(",")}' --allow-sub '${subscribe.join(",")}'
nsc generate creds --account QUORATE --name ${user} --output-file ${user}.creds
`,
  );
  return `# Run these commands where nsc has the operator's keys. JetStream stays off in the new account.
nsc add account --name QUORATE
${lines.join("")}# With a memory resolver, add the account's JWT to resolver_preload instead.
nsc push --account QUORATE
`;
}

function drawPassword(): string {
  return randomBytes(24).toString("base64url");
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
