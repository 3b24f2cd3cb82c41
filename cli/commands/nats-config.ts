/** `quorate nats-config`: a configuration of nats-server in which each user can do what its role needs, and no more. */
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Command, InvalidArgumentError, Option } from "commander";
import { UsageError } from "#common/coded-error";
import { nodesUser } from "#protocol/identifiers";
import { type Permissions, permissionsOf, type Role } from "#transport/permissions";
import type { Terminal } from "../terminal/output.ts";
import { listItems, name, nameList, oneOf, wholeNumber } from "../input/parse.ts";

/** How an existing server authenticates its applications. docs/operations/ACCESS.md has the steps for each. */
const startingPoints = ["no-users", "user", "token", "users", "accounts", "operator"] as const;

interface User extends Permissions {
  readonly user: string;
  readonly role: Role;
}

/** A server of a NATS cluster. */
interface Server {
  /** The name or address at which the other servers reach it. An IPv6 address has brackets. */
  readonly host: string;
  /** The port for clients, if it is not that of `--port`. */
  readonly port: number | undefined;
  readonly routePort: number;
}

const defaultRoutePort = 6222;
const routeUser = "route";
const secret = "It holds passwords: only the server may read this file.";
const portNumber = wholeNumber(1, 65_535);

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
  readonly routeCa?: string;
  readonly servers?: readonly Server[];
  readonly out?: string;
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
        .conflicts(["port", "tlsCert", "tlsKey", "tlsCa", "routeCa", "servers", "out"]),
    )
    .option(
      "--servers <hosts>",
      `a configuration for each of these, with routes between them; each is HOST[:PORT[:ROUTE_PORT]], by default with ${defaultRoutePort} for routes`,
      serverList,
    )
    .option("--out <dir>", "write the configurations as nats-1.conf and so on, which only you can read")
    .option("--port <port>", "where the server listens", portNumber, 4222)
    .option("--tls-cert <file>", "the server's certificate; without TLS others on the network can read passwords")
    .option("--tls-key <file>", "the key of that certificate")
    .option("--tls-ca <file>", "clients must have a certificate that this authority has signed")
    .option("--route-ca <file>", "the authority of the servers' certificates (else: --tls-ca, or those of the system)");
  command.addHelpText(
    "after",
    `
Example:
  (umask 077; quorate nats-config --users nodes,app,ops > nats.conf)
  nats-server -c nats.conf
  quorate nats-config --users nodes,app,ops --servers nats1,nats2,nats3 --out nats
  quorate nats-config --users nodes,app,ops --existing accounts

Passwords are new at each call. docs/operations/ACCESS.md describes the roles.
`,
  );
  command.action(() => {
    const options = command.opts<NatsConfigOptions>();
    if (options.routeCa !== undefined && (options.servers === undefined || options.tlsCert === undefined))
      throw new UsageError("--route-ca needs --servers and --tls-cert");
    const configs = options.servers === undefined ? [natsConfig(options)] : clusterConfigs(options, options.servers);
    if (options.out !== undefined) for (const path of save(configs, options.out)) terminal.out(`${path}\n`);
    else if (configs.length === 1) terminal.out(configs.join(""));
    // The headings are no comments, so that nats-server refuses the whole output as one file.
    else terminal.out(configs.map((config, index) => `==> ${serverName(index)}.conf <==\n${config}`).join("\n"));
    if (options.operators === undefined && !options.users.includes("ops"))
      terminal.err(
        "warning: no user is an operator, so only nodes can change the cluster; name one with --operators\n",
      );
  });
}

function serverList(list: string, before: readonly Server[] = []): Server[] {
  const servers = listItems(list).map((item) => {
    const [, host, port, routePort] = /^([\w.-]+|\[[\da-fA-F:.]+\])(?::(\d+))?(?::(\d+))?$/.exec(item) ?? [];
    if (host === undefined)
      throw new InvalidArgumentError(
        "It takes HOST, HOST:PORT or HOST:PORT:ROUTE_PORT for each, like nats1,nats2,nats3.",
      );
    return {
      host,
      port: port === undefined ? undefined : portNumber(port),
      routePort: routePort === undefined ? defaultRoutePort : portNumber(routePort),
    };
  });
  return [...before, ...servers];
}

function serverName(index: number): string {
  return `nats-${index + 1}`;
}

/** Returns a whole configuration for each server. All have the same passwords. @throws UsageError */
function clusterConfigs(options: NatsConfigOptions, servers: readonly Server[]): string[] {
  const ports = servers.flatMap(({ host, port = options.port, routePort }) => [
    `${host}:${port}`,
    `${host}:${routePort}`,
  ]);
  const repeated = ports.find((one, index) => ports.indexOf(one) !== index);
  if (repeated !== undefined)
    throw new UsageError(`--servers uses ${repeated} twice: on one machine, give each server HOST:PORT:ROUTE_PORT`);
  const accounts = `accounts {\n${account(usersOf(options))}}\n`;
  const password = drawPassword();
  // The two ends of a route check each other's certificates.
  const routeTls = tlsBlock(options, options.routeCa ?? options.tlsCa).replaceAll(/^(?=.)/gm, "  ");
  const routes = servers.map(({ host, routePort }) => `nats://${routeUser}:${password}@${host}:${routePort}`);
  return servers.map(
    ({ host, port = options.port, routePort }, index) =>
      `# nats-server at ${host} for the Quorate cluster ${options.cluster}. ${secret}
server_name: ${text(serverName(index))}
${listenLine(host, port)}
${tlsBlock(options, options.tlsCa)}cluster {
  name: ${text(options.cluster)}
  ${listenLine(host, routePort)}
  # Whoever has this password can read and send on all subjects.
  authorization { user: ${text(routeUser)}, password: ${text(password)} }
${routeTls}  routes: [
${routes
  .toSpliced(index, 1)
  .map((route) => `    ${text(route)}\n`)
  .join("")}  ]
}
${accounts}`,
  );
}

/** A server on loopback stays there. Any other listens on all addresses, because it may not own that of its name. */
function listenLine(host: string, port: number): string {
  return /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/.test(host) ? `listen: ${text(`${host}:${port}`)}` : `port: ${port}`;
}

/** @returns the paths. @throws UsageError before anything is written, if a file exists. */
function save(configs: readonly string[], directory: string): string[] {
  const files = configs.map((config, index) => ({ config, path: join(directory, `${serverName(index)}.conf`) }));
  const taken = files.find(({ path }) => existsSync(path));
  if (taken !== undefined)
    throw new UsageError(`${taken.path} exists, and a new one would have other passwords: remove it, or change --out`);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  for (const { path, config } of files) writeFileSync(path, config, { flag: "wx", mode: 0o600 });
  return files.map(({ path }) => path);
}

/** @throws UsageError */
export function natsConfig(options: NatsConfigOptions): string {
  const { cluster, existing, port } = options;
  const users = usersOf(options);
  if (existing === undefined)
    return `# nats-server for the Quorate cluster ${cluster}. ${secret}
port: ${port}
${tlsBlock(options, options.tlsCa)}accounts {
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

/** @param authority the file of the authority that must have signed the other side's certificate. */
function tlsBlock({ tlsCert, tlsKey }: NatsConfigOptions, authority: string | undefined): string {
  if (tlsCert === undefined && tlsKey === undefined && authority === undefined) return "";
  if (tlsCert === undefined || tlsKey === undefined) throw new UsageError("TLS needs --tls-cert and --tls-key");
  const clients = authority === undefined ? "" : `\n  ca_file: ${text(authority)}\n  verify: true`;
  return `tls {\n  cert_file: ${text(tlsCert)}\n  key_file: ${text(tlsKey)}${clients}\n}\n`;
}

function text(value: string): string {
  return JSON.stringify(value);
}

function list(values: readonly string[]): string {
  return `[${values.map(text).join(", ")}]`;
}
