/** `quorate cluster create-keyspace` and `delete-keyspace`, and the part of `status` about keyspaces. */
import { defaultShardReplicas, defaultShards, maxShards } from "#protocol/cluster/keyspace";
import { tooFewNodesFor } from "#protocol/cluster/placement-operations";
import { invalid } from "#services/rpc/arguments";
import type { ClusterStatus } from "#services/types/public-types";
import { wholeNumber } from "../input/parse.ts";
import { within } from "../input/target.ts";
import { table } from "../terminal/output.ts";
import { type ClusterCommand, done } from "./cluster-command.ts";
import { replicasOption, warnOfEvenCount } from "./cluster-placement.ts";

export const keyspaceCommands: readonly ClusterCommand[] = [
  {
    name: "create-keyspace",
    does: "create a keyspace unless it exists, and wait until its shards serve. Each shard has 3 replicas by default",
    takes: [["keyspace", "its name"]],
    shape: (command) =>
      command
        .option(
          "--shards <count>",
          `the number of shards, which never changes (else: ${defaultShards})`,
          wholeNumber(1, maxShards),
        )
        .addOption(replicasOption())
        .option("--reuse-name", "take the name even if a deleted ensemble or keyspace had it"),
    isLong: true,
    example: "quorate cluster create-keyspace orders --shards 4",
    run: async (client, [name = ""], { shards, replicas, reuseName = false, timeout }, terminal) => {
      checkReplicas(await client.status(within(timeout)), name, replicas);
      const config = {
        reuseName,
        ...(typeof shards === "number" && { shards }),
        ...(replicas !== undefined && { replicas }),
      };
      await client.admin.ensureKeyspace(name, config, within(timeout));
      warnOfEvenCount(terminal, replicas);
      return done(`the keyspace ${name} is ready`);
    },
  },
  {
    name: "delete-keyspace",
    does: "delete a keyspace and its data, for ever",
    takes: [["keyspace", "its name"]],
    question: (name) => `Delete the keyspace ${name} and all its data?`,
    example: "quorate cluster delete-keyspace orders",
    run: async (client, [name = ""], { timeout }) => {
      await client.admin.deleteKeyspace(name, within(timeout));
      return done(`${name} was deleted`);
    },
  },
];

/**
 * `ensureKeyspace` is made for the start of a service, so it waits for nodes, and accepts the replicas of an existing
 * keyspace. An operator is told of both at once.
 * @throws QuorateError INVALID_ARGUMENT
 */
function checkReplicas(status: ClusterStatus, name: string, given: number | undefined): void {
  const { enabled, nodes, leaving = [], keyspaces = {}, ensembles } = status;
  const shards = new Map(Object.entries(keyspaces)).get(name)?.shards;
  const wanted = given ?? defaultShardReplicas;
  const staying = nodes.length - leaving.length;
  if (shards === undefined && enabled && wanted > staying) throw invalid(tooFewNodesFor(wanted, staying));
  const other = shards?.flatMap((shard) => ensembles[shard]?.replicas ?? []).find((count) => count !== given);
  if (given !== undefined && other !== undefined)
    throw invalid(
      `the keyspace ${name} exists with ${other} replicas: call quorate cluster place ${name} --replicas ${given}`,
    );
}

/** Shows one row for each keyspace. A sum is `-` unless every shard's leader has reported its size. */
export function showKeyspaces({ keyspaces = {}, ensembles }: ClusterStatus): string {
  const rows = Object.entries(keyspaces).map(([name, { shards }]) => {
    const all = shards.map((shard) => ensembles[shard]);
    const sum = (part: "keys" | "tombstones" | "bytes"): number =>
      all.reduce((total, shard) => total + (shard?.size?.[part] ?? Number.NaN), 0);
    const led = all.filter((shard) => typeof shard?.leader === "string").length;
    const replicas = [...new Set(all.flatMap((shard) => shard?.replicas ?? []))].join(", ") || "-";
    const sizes = [sum("keys"), sum("tombstones"), sum("bytes")].map((count) =>
      Number.isNaN(count) ? "-" : String(count),
    );
    return [name, String(shards.length), String(led), replicas, ...sizes];
  });
  if (rows.length === 0) return "";
  return `\n${table([["KEYSPACE", "SHARDS", "LED", "REPLICAS", "KEYS", "TOMBSTONES", "BYTES"], ...rows])}`;
}
