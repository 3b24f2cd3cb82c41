/** `quorate cluster`: who is there and who leads what, and how that is changed. */
import type { ReplicaLag } from "#protocol/consensus/lag";
import { type Command, Option } from "commander";
import { UsageError } from "#common/coded-error";
import { keyspaceOf } from "#protocol/cluster/keyspace";
import { internalsOf } from "#services/cluster/client-internals";
import type { ClusterStatus, MemberChange, QuorateClient } from "#services/types/public-types";
import { confirm, withYesFlag } from "../terminal/confirm.ts";
import { type Terminal, table, toJson } from "../terminal/output.ts";
import { name as nodeName, nameList } from "../input/parse.ts";
import { type Connect, withClient, within, withTargetOptions } from "../input/target.ts";
import { showText } from "#services/rpc/values/value-text";
import { type ClusterCommand, type ClusterFlags, done, type Printed } from "./cluster-command.ts";
import { placementCommands, replicasOption, showPlacement, warnOfEvenCount } from "./cluster-placement.ts";
import { keyspaceCommands, showKeyspaces } from "./cluster-keyspaces.ts";
import { discardCommand, recoverCommand } from "./cluster-recover.ts";
import { copyWithProgress } from "../terminal/copy-progress.ts";
import { addClusterHealth, verdictLines } from "./cluster-health.ts";
import { removeWithProgress } from "../terminal/removal-progress.ts";
import { Progress } from "../terminal/progress-bar.ts";

/** How long a command that moves data waits unless it is told. */
const longTimeoutMs = 60_000;

const commands: readonly ClusterCommand[] = [
  {
    name: "status",
    does: "nodes, ensembles, leaders and the state of every peer that answers",
    takes: [],
    shape: (command) => command.option("--shards", "also show the peers of each shard of the keyspaces"),
    example: "quorate cluster status --json",
    run: async (client, _, { timeout, shards }) => {
      const status = await client.status(within(timeout));
      return { data: status, words: showStatus(status, shards === true) };
    },
  },
  {
    name: "enable",
    does: "make the cluster, with this node as its first; once",
    takes: [["node", "a running node"]],
    example: "quorate cluster enable n1",
    run: async (client, [node = ""], { timeout }) => {
      await client.admin.enable(node, within(timeout));
      return done(`${node} is in a new cluster`);
    },
  },
  {
    name: "join",
    does: "let a node join the cluster that another one is in",
    takes: [
      ["node", "the node that joins; it runs already"],
      ["other", "a node of the cluster"],
    ],
    example: "quorate cluster join n4 n1",
    run: async (client, [node = "", other = ""], { timeout }) => {
      await client.admin.join(node, other, within(timeout));
      return done(`${node} has joined the cluster of ${other}`);
    },
  },
  {
    name: "remove",
    does: "take a node out of the cluster: its peers and the ring's data are moved to others first. The default timeout begins again as long as data moves",
    takes: [["node", "the node to take out; it need not run"]],
    shape: (command) => command.option("--cancel", "end an unfinished removal: the node stays, and takes data again"),
    isLong: true,
    question: (node) => `Remove the node ${node} permanently?`,
    example: "quorate cluster remove n4",
    run: async (client, [node = ""], options, terminal) => {
      if (options.cancel === true) {
        await internalsOf(client.admin).cancelRemoval(node, within(options.timeout));
        return done(`${node} stays in the cluster`);
      }
      await removeWithProgress(client, node, within(options.givenTimeout), new Progress(terminal, options));
      return done(`${node} was removed; to come back it needs an empty data directory`);
    },
  },
  {
    name: "create-ensemble",
    does: "create an ensemble with a number of replicas, or with one on each of the named nodes",
    takes: [["ensemble", "its name"]],
    shape: (command) =>
      command
        .addOption(replicasOption().conflicts("members"))
        .option("--members <nodes>", "pin it to these nodes, like n1,n2,n3", nameList)
        .option("--reuse-name", "take the name even if a deleted ensemble had it"),
    example: "quorate cluster create-ensemble accounts --replicas 3",
    check: (_, { members, replicas }) => {
      if (members === undefined && replicas === undefined) throw new UsageError("give --replicas or --members");
    },
    run: async (client, [ensemble = ""], { members = [], replicas, reuseName, timeout }, terminal) => {
      await client.admin.createEnsemble(
        ensemble,
        { ...(replicas === undefined ? { members } : { replicas }), ...(reuseName && { reuseName }) },
        within(timeout),
      );
      warnOfEvenCount(terminal, replicas);
      return done(`${ensemble} was created`);
    },
  },
  {
    name: "delete-ensemble",
    does: "delete an ensemble and its data, for ever",
    takes: [["ensemble", "its name"]],
    question: (ensemble) => `Delete the ensemble ${ensemble} and all its data?`,
    example: "quorate cluster delete-ensemble accounts",
    run: async (client, [ensemble = ""], { timeout }) => {
      await client.admin.deleteEnsemble(ensemble, within(timeout));
      return done(`${ensemble} was deleted`);
    },
  },
  ...keyspaceCommands,
  {
    name: "members",
    does: "show an ensemble's members, or change them: data moves first, then the new members decide. Without --timeout, a change waits as long as the new members copy",
    takes: [["ensemble", "its name"]],
    shape: (command) =>
      command
        .option("--add <nodes>", "nodes to add, like n4,n5", nameList)
        .option("--remove <nodes>", "nodes to remove", nameList)
        .addOption(
          new Option("--accept", "a pinned ensemble wants no more members than it has").conflicts(["add", "remove"]),
        )
        .addOption(
          new Option("--cancel", "abandon a change whose new members still copy").conflicts([
            "add",
            "remove",
            "accept",
          ]),
        ),
    isLong: true,
    example: "quorate cluster members accounts --add n4 --remove n1",
    run: async (client, [ensemble = ""], options, terminal) => {
      const { add = [], remove = [], accept, timeout, givenTimeout } = options;
      if (options.cancel === true) {
        await internalsOf(client.admin).cancelChange(ensemble, within(timeout));
        return done(`the change was cancelled: ${ensemble} keeps its members`);
      }
      if (accept === true) {
        await internalsOf(client.admin).accept(ensemble, within(givenTimeout));
        return done(`${ensemble} wants the members that it has`);
      }
      const changes: MemberChange[] = [
        ...add.map((node) => ({ add: node })),
        ...remove.map((node) => ({ remove: node })),
      ];
      if (changes.length > 0) {
        await copyWithProgress(client, ensemble, new Progress(terminal, options), () =>
          client.admin.updateMembers(ensemble, changes, within(givenTimeout)),
        );
        if (add.length > 0) await warnOfSilentMembers(client, ensemble, add, terminal);
        return done(`the members of ${ensemble} have changed`);
      }
      // Says NO_SUCH_ENSEMBLE where there is none.
      await client.leader(ensemble, within(timeout));
      const { ensembles } = await client.status(within(timeout));
      const views = ensembles[ensemble]?.views ?? [];
      return { data: { ensemble, views }, words: views.map((view) => `${view.join(", ")}\n`).join("") };
    },
  },
  ...placementCommands,
  {
    name: "access",
    does: "show who may read and write what, or set it for one user",
    takes: [["[user]", "as the NATS server's permissions know it"]],
    shape: (command) =>
      command
        .option("--read <patterns>", 'what it may read, like "accounts/*,orders/open/"', patterns)
        .option("--write <patterns>", "what it may read and write", patterns)
        .addOption(new Option("--clear", "remove the rule of this user").conflicts(["read", "write"]))
        .addOption(
          new Option("--open", "remove all rules, so that everybody may read and write everything").conflicts([
            "read",
            "write",
            "clear",
          ]),
        ),
    example: 'quorate cluster access alice --read "accounts/*" --write accounts/orders/',
    run: (client, [user], options) => access(client, user, options),
  },
  {
    name: "finalize",
    does: "after an upgrade: use what the new version adds. The version before cannot come back after that",
    takes: [],
    example: "quorate cluster finalize",
    run: async (client, _, { timeout }) => {
      const features = await client.admin.finalize(within(timeout));
      return {
        data: features,
        words: `The cluster uses everything that its nodes know: ${features.join(", ") || "nothing new"}\n`,
      };
    },
  },
  recoverCommand,
  discardCommand,
  {
    name: "step-down",
    does: "tell an ensemble's leader to hand over to another member",
    takes: [["ensemble", "its name"]],
    shape: (command) => command.option("--to <node>", "the node that is to lead", nodeName),
    example: "quorate cluster step-down accounts",
    run: async (client, [ensemble = ""], { timeout, to }) => {
      await client.admin.stepDown(ensemble, { ...within(timeout), ...(to !== undefined && { to }) });
      return done(to === undefined ? `the leader of ${ensemble} has stepped down` : `${to} leads ${ensemble}`);
    },
  },
];

/** A change that only adds members goes on without one that does not answer. The change has succeeded, so a failed survey is no error. */
async function warnOfSilentMembers(
  client: QuorateClient,
  ensemble: string,
  added: readonly string[],
  terminal: Terminal,
): Promise<void> {
  const health = await client.health().catch(() => undefined);
  for (const { kind, node = "" } of health?.problems ?? [])
    if (kind === "node-down" && added.includes(node))
      terminal.err(`warning: ${node} is a member of ${ensemble} now, but does not answer, and may not have the data\n`);
}

/** A repeated flag adds its patterns. */
function patterns(text: string, before: readonly string[] = []): readonly string[] {
  return [
    ...before,
    ...text
      .split(",")
      .map((pattern) => pattern.trimStart())
      .filter((pattern) => pattern !== ""),
  ];
}

async function access(client: QuorateClient, user: string | undefined, options: ClusterFlags): Promise<Printed> {
  const { read, write, clear, open, timeout } = options;
  const isChange = read !== undefined || write !== undefined || clear === true;
  if (isChange && user === undefined) throw new UsageError("--read, --write and --clear need a user");
  if (open === true && user !== undefined)
    throw new UsageError("--open removes the rules of all users, so it takes no user");
  if (open === true) await client.admin.openAccess(within(timeout));
  const rights = clear === true ? null : { read: read ?? [], write: write ?? [] };
  const rules =
    isChange && user !== undefined
      ? await client.admin.setAccess(user, rights, within(timeout))
      : await client.admin.access(within(timeout));
  const rows = Object.entries(rules)
    .filter(([name]) => user === undefined || name === user || isChange)
    .map(([name, may]) => [name, ...[may.read, may.write].map((list = []) => list.map(showText).join(", "))]);
  const note =
    Object.keys(rules).length === 0
      ? "There are no rules: everybody may read and write everything, unless the nodes have the setting requireAccessRules."
      : "Users without a rule may read and write nothing. Without permissions on the NATS server, these rules protect nothing: " +
        'anybody can take any user name (see "quorate nats-config").';
  return { data: rules, words: `${rows.length === 0 ? "" : table([["USER", "READ", "WRITE"], ...rows])}${note}\n` };
}

export function addClusterCommand(program: Command, terminal: Terminal, connect: Connect): void {
  const cluster = program.command("cluster").description("look at a cluster, and change it");
  cluster.addHelpText("after", `\nExamples:\n${commands.map((one) => `  ${one.example}\n`).join("")}`);
  for (const one of commands) addOne(cluster, one, terminal, connect);
  addClusterHealth(cluster, terminal, connect);
}

function addOne(cluster: Command, one: ClusterCommand, terminal: Terminal, connect: Connect): void {
  const command = cluster.command(one.name).description(one.does);
  for (const [name, what] of one.takes) command.argument(name.startsWith("[") ? name : `<${name}>`, what);
  one.shape?.(command);
  if (one.question !== undefined) withYesFlag(command);
  withTargetOptions(command, one.isLong === true ? longTimeoutMs : undefined);
  command.addHelpText("after", `\nExample:\n  ${one.example}\n`);
  command.action(async () => {
    const flags = command.opts<ClusterFlags>();
    const options = {
      ...flags,
      givenTimeout: command.getOptionValueSource("timeout") === "default" ? undefined : flags.timeout,
    };
    one.check?.(command.args, options);
    if (one.question !== undefined && options.cancel !== true)
      await confirm(terminal, options, one.question(showText(command.args[0] ?? "")));
    const printed = await withClient(connect, options, terminal.env, (client) =>
      one.run(client, command.args, options, terminal),
    );
    terminal.out(options.json === true ? `${toJson(printed.data)}\n` : printed.words);
  });
}

/** One, or each with its nodes. */
function releases({ versions }: ClusterStatus): string {
  const nodes = new Map<string, string[]>();
  for (const [node, version] of Object.entries(versions)) {
    const release = version === null || version.release === "" ? "an older one" : version.release;
    nodes.set(release, [...(nodes.get(release) ?? []), node]);
  }
  if (nodes.size < 2) return [...nodes.keys()].join();
  return [...nodes].map(([release, some]) => `${release} on ${some.join(", ")}`).join("; ");
}

/** What the cluster does not use yet, and why. */
function heldBack({ heldBack: features, versions }: ClusterStatus): readonly (readonly string[])[] {
  if (features.length === 0) return [];
  const older = Object.entries(versions)
    .filter(([, version]) => features.some((feature) => version?.features.includes(feature) !== true))
    .map(([node]) => node);
  const why = older.length === 0 ? "call quorate cluster finalize" : `older versions run on ${older.join(", ")}`;
  return [["held back", `${features.join(", ")}: ${why}`]];
}

/** A status shows this many problems, and as many warnings. */
const maxFindings = 5;

function healthRows({ health }: ClusterStatus): readonly (readonly string[])[] {
  if (health === undefined) return [];
  // The rows "leaving" and "held back" already show these two warnings.
  const warnings = health.warnings.filter(({ kind }) => kind !== "node-leaving" && kind !== "not-finalized");
  const rows = (label: string, lines: readonly string[]): string[][] => [
    ...lines.slice(0, maxFindings).map((line) => [label, line]),
    ...(lines.length > maxFindings ? [[label, `${lines.length - maxFindings} more: see quorate cluster health`]] : []),
  ];
  return [
    ...rows(health.healthy ? "health" : "problem", verdictLines(health)),
    ...rows(
      "warning",
      warnings.map(({ message }) => showText(message)),
    ),
  ];
}

/** Says why each current leader has replaced another, for the newest elections. */
function electionRows({ leaderChanges, ensembles }: ClusterStatus): readonly (readonly string[])[] {
  const current = leaderChanges.filter(
    ({ ensemble, epoch, previous }) => previous !== "" && ensembles[ensemble]?.epoch === epoch,
  );
  const lines = current.slice(0, maxFindings).map(({ ensemble, leader, previous, cause, electedAtMs, heardAtMs }) => {
    const silence =
      heardAtMs === undefined ? "" : `, ${Math.max(0, electedAtMs - heardAtMs)} ms after its last heartbeat`;
    const time = new Date(electedAtMs).toJSON();
    return `${ensemble}: ${leader} took over from ${previous} at ${time}${silence}: ${showText(cause)}`;
  });
  const more = current.length > maxFindings ? [`${current.length - maxFindings} more: see --json`] : [];
  return [...lines, ...more].map((line) => ["election", line]);
}

function showStatus(status: ClusterStatus, showsShards: boolean): string {
  const head = table([
    ["cluster", status.enabled ? status.cluster : `${status.cluster} (not enabled)`],
    ["nodes", status.nodes.length === 0 ? "none answered" : status.nodes.join(", ")],
    ...(status.leaving ?? []).map((node) => ["leaving", `${node}, until quorate cluster remove ${node} succeeds`]),
    ["version", releases(status)],
    ...heldBack(status),
    ...healthRows(status),
    ...electionRows(status),
  ]);
  const hasCounters = Object.values(status.ensembles).some(({ size }) => size?.counters !== undefined);
  const rows = Object.entries(status.ensembles).flatMap(([name, { leader, peers }]) => {
    if (!showsShards && keyspaceOf(name, status.keyspaces) !== undefined) return [];
    if (peers.length === 0) return [[name, "no member answers"]];
    return peers.map(({ id, node, state, epoch, trusted, size, lag }) => [
      name,
      id,
      node,
      state,
      state === "offline" ? "-" : String(epoch),
      state === "offline" ? "-" : trusted ? "yes" : "no",
      ...[size?.keys, size?.tombstones, size?.bytes, ...(hasCounters ? [size?.counters] : [])].map((count) =>
        String(count ?? "-"),
      ),
      node === leader ? "leader" : showLag(lag),
    ]);
  });
  if (rows.length === 0) return head + showRing(status);
  return `${head}\n${table([["ENSEMBLE", "PEER", "NODE", "STATE", "EPOCH", "TRUSTED", "KEYS", "TOMBSTONES", "BYTES", ...(hasCounters ? ["COUNTERS"] : []), ""], ...rows])}${showKeyspaces(status)}${showPlacement(status)}${showRing(status)}`;
}

/** A younger lag is that of writes on their way. */
function showLag(lag: ReplicaLag | undefined): string {
  return lag === undefined || lag.ms < 1000 ? "" : `${Math.floor(lag.ms / 1000)} s behind (writes: ${lag.writes})`;
}

/** A ring without data is left out. */
function showRing({ ring = {} }: ClusterStatus): string {
  const nodes = Object.entries(ring);
  if (nodes.every(([, { keys, tombstones }]) => keys + tombstones === 0)) return "";
  const rows = nodes.map(([node, { state, keys, tombstones, toHandOff, transfers }]) => [
    ...[node, state, String(keys), String(tombstones), String(toHandOff)],
    transfers
      .map((one) => `to ${one.to}: ${one.state === "backOff" ? "waits" : `${one.checked} of ${one.total}`}`)
      .join(", "),
  ]);
  return `\n${table([["RING ON", "STATE", "KEYS", "TOMBSTONES", "TO HAND OFF", "TRANSFERS"], ...rows])}`;
}
