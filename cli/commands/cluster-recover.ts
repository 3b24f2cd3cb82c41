/** `quorate cluster recover`: goes on with the data of the surviving members, in one ensemble or in all that have lost their majority. */
import { UsageError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { formatList } from "#protocol/cluster/root-operations";
import { nodeOf } from "#protocol/identifiers";
import { planAllRecoveries, planRecoveries, type Recovery, statusForRecovery } from "#services/client/recovery-plan";
import { internalsOf } from "#services/cluster/client-internals";
import { showText } from "#services/rpc/values/value-text";
import type { QuorateClient } from "#services/types/public-types";
import { within } from "../input/target.ts";
import { confirm } from "../terminal/confirm.ts";
import { type Terminal, table } from "../terminal/output.ts";
import { Progress } from "../terminal/progress-bar.ts";
import { type ClusterCommand, type ClusterFlags, done, type Printed } from "./cluster-command.ts";

/** How many ensembles are recovered at the same time. */
const recoveriesAtOnce = 16;

export const recoverCommand: ClusterCommand = {
  name: "recover",
  does: "when most members are gone for good: go on with the data of the running ones. Writes can be lost",
  takes: [["[ensemble]", "its name"]],
  shape: (command) =>
    command
      .option(
        "--node <node>",
        "the node that becomes the only member; with --all by default one of each ensemble's survivors",
      )
      .option("--all", "recover every ensemble that has lost its majority, root first")
      .option(
        "--empty",
        "an ensemble or shard of which no copy answers starts again without data, and waits for a restore",
      )
      .option("-y, --yes", "the warning was read: do it"),
  isLong: true,
  example: "quorate cluster recover accounts --node n2 --yes",
  check: ([ensemble], { all, node }) => {
    if ((ensemble === undefined) === (all === undefined)) throw new UsageError("name one ensemble, or give --all");
    if (all === undefined && node === undefined) throw new UsageError("required option '--node <node>' not specified");
  },
  run: (client, [ensemble], options, terminal) =>
    ensemble === undefined ? recoverAll(client, options, terminal) : recover(client, ensemble, options, terminal),
};

export const discardCommand: ClusterCommand = {
  name: "discard",
  does: "delete the copies on a node that a recovery has left out, so that it takes replicas of those ensembles again",
  takes: [["node", "the node that keeps the copies"]],
  isLong: true,
  question: (node) => `The left-out copies on ${node} may hold writes that no other node has. Delete them?`,
  example: "quorate cluster discard n2",
  run: async (client, [node = ""], { timeout }) => {
    const count = await internalsOf(client.admin).discard(node, within(timeout));
    return {
      data: { discarded: count },
      words: `${node} has deleted ${count} left-out ${count === 1 ? "copy" : "copies"}\n`,
    };
  },
};

const restoreAdvice = (names: readonly string[]): string =>
  `Clients are kept out until you call quorate restore FILE --only ${names.join(",")}. Without a backup, see quorate cluster health`;

/** What an operator must know before the lost members' data is given up. */
async function recover(
  client: QuorateClient,
  ensemble: string,
  { node = "", yes, empty, timeout }: ClusterFlags,
  terminal: Terminal,
): Promise<Printed> {
  if (empty === true) {
    if (yes !== true)
      await warn(terminal, `this gives up all data of ${ensemble}. Do it only when its members are gone for good.`);
    await internalsOf(client.admin).recoverEmpty(ensemble, node, within(timeout));
    const advice = ensemble === rootEnsemble ? "" : `. ${restoreAdvice([ensemble])}`;
    return done(`${ensemble} is empty, and ${node} is its only member${advice}`);
  }
  const { ensembles } = await client.status(within(timeout));
  const { views = [], peers = [] } = ensembles[ensemble] ?? {};
  const present = peers.filter(({ state }) => state !== "offline").map((peer) => peer.node);
  if (present.length > 0 && !present.includes(node))
    throw new UsageError(`${node} holds no data of ${ensemble}. Nodes that do: ${present.join(", ")}`);
  const others = [...new Set(views.flat().map(nodeOf))]
    .filter((other) => other !== node && !present.includes(other))
    .sort();
  const warning =
    `this makes ${node} the only member of ${ensemble}, with the data of the running members. ` +
    `Writes that only ${others.join(", ") || "others"} held are lost, and deleted keys can return. ` +
    "Do it only when those members are gone for good.";
  if (yes !== true) await warn(terminal, warning);
  await client.admin.recover(ensemble, node, within(timeout));
  const next =
    ensemble === rootEnsemble
      ? "others join it by themselves"
      : "unless it is placed, add others with quorate cluster members";
  return done(`${node} is the only member of ${ensemble} now; ${next}`);
}

async function warn(terminal: Terminal, warning: string): Promise<void> {
  if (terminal.ask === undefined) throw new UsageError(`${warning} To go on, add --yes`);
  await confirm(terminal, {}, `warning: ${showText(warning)} Go on?`);
}

async function recoverAll(client: QuorateClient, options: ClusterFlags, terminal: Terminal): Promise<Printed> {
  const { node, yes, timeout } = options;
  const status = await statusForRecovery(client, within(timeout));
  if (node !== undefined && !status.nodes.includes(node))
    throw new QuorateError("NOT_IN_CLUSTER", `node ${node} is not in the cluster: ${status.nodes.join(", ")} are`);
  const lacksCopies = planRecoveries(status, node).withoutCopy.length > 0;
  const kept = lacksCopies ? [...(await internalsOf(client.admin).keptCopies(within(timeout)))] : [];
  const empties = options.empty === true;
  const { recoveries, withoutCopy } = planAllRecoveries(status, new Map(kept), { only: node, empties });
  const emptied = recoveries.flatMap(({ ensemble, isEmpty }) => (isEmpty === true ? ensemble : []));
  const lost = planRecoveries(status).withoutCopy;
  if (recoveries.length + withoutCopy.length === 0)
    throw new QuorateError("INVALID_ARGUMENT", "no ensemble has lost its majority: there is nothing to recover");
  const warning =
    `this makes one node the only member of ${formatList(recoveries.map(({ ensemble }) => ensemble))}, with the data of the running members. ` +
    (emptied.length > 0 ? `All data of ${formatList(emptied)} is given up. ` : "") +
    "Writes that only the absent members held are lost, and deleted keys can return. Do it only when those are gone for good.";
  if (yes !== true && recoveries.length > 0) await warn(terminal, warning);
  const failures = await recoverEach(client, recoveries, options, new Progress(terminal, options));
  const left = [...failures.keys(), ...withoutCopy];
  if (left.length > 0) {
    const [failure] = failures.values();
    const cause =
      failure === undefined ? `no copy answers${node === undefined ? "" : ` on ${node}`}` : messageOf(failure);
    const code = failure instanceof QuorateError ? failure.code : "UNKNOWN_OUTCOME";
    const count = `${recoveries.length - failures.size} of ${recoveries.length + withoutCopy.length} ensembles were recovered`;
    throw new QuorateError(
      failures.size > 0 ? code : "UNAVAILABLE",
      `${count}, but not ${formatList(left)}: ${cause}${
        failures.size > 0
          ? ""
          : withoutCopyAdvice(
              withoutCopy.filter((name) => lost.includes(name)),
              kept,
            )
      }`,
    );
  }
  const rows = recoveries.map((one) => [one.ensemble, one.node]);
  const next = "Placed ensembles get their replicas back by themselves. quorate cluster health names the pinned ones.";
  const restore = emptied.length > 0 ? `${restoreAdvice(emptied)}\n` : "";
  return { data: recoveries, words: `${table([["RECOVERED", "ON"], ...rows])}${next}\n${restore}` };
}

function withoutCopyAdvice(lost: readonly string[], kept: readonly (readonly [string, readonly string[]])[]): string {
  if (lost.length === 0) return "";
  const older = lost.flatMap((name) =>
    kept.flatMap(([node, names]) => (names.includes(name) ? `${name} --node ${node}` : [])),
  );
  const useOlder =
    older.length === 0 ? "" : `. A former member has an older copy: quorate cluster recover ${formatList(older)}`;
  return `${useOlder}. If all copies are gone for good, add --empty, and then restore a backup with --only`;
}

/** @returns the error of each failure, by ensemble. */
async function recoverEach(
  client: QuorateClient,
  recoveries: readonly Recovery[],
  { timeout }: ClusterFlags,
  progress: Progress,
): Promise<ReadonlyMap<string, unknown>> {
  const failures = new Map<string, unknown>();
  let ended = 0;
  const work = async (queue: Iterable<Recovery>): Promise<void> => {
    for (const { ensemble, node, isEmpty } of queue) {
      const call = isEmpty === true ? internalsOf(client.admin).recoverEmpty : client.admin.recover;
      await call(ensemble, node, within(timeout)).catch((error: unknown) => failures.set(ensemble, error));
      ended += 1;
      progress.show(ended / recoveries.length);
    }
  };
  progress.begin(`recovering ${recoveries.length} ensembles`);
  await progress.during(async () => {
    await work(recoveries.filter(({ ensemble }) => ensemble === rootEnsemble));
    const others = recoveries.filter(({ ensemble }) => ensemble !== rootEnsemble).values();
    await Promise.all(Array.from({ length: recoveriesAtOnce }, () => work(others)));
  });
  return failures;
}
