/**
 * Implements `ensureKeyspace` for nodes and clients: creates a keyspace unless it exists, and waits until all its shards
 * serve.
 */
import { otherShardCount, shardNames, shardsOf } from "#protocol/cluster/keyspace";
import { formatList } from "#protocol/cluster/root-operations";
import { invalid } from "../rpc/arguments.ts";
import { statusesOf, type SurveyReplies } from "../rpc/discovery/discovery.ts";
import { keyspacesByNode } from "../rpc/discovery/keyspaces.ts";
import type { CallOptions, NewKeyspace } from "../types/public-types.ts";
import { checkNewKeyspace } from "./cluster-arguments.ts";
import { attemptMs, type EnsurePorts, splitHistory, untilServing } from "./ensure-ensemble.ts";

/** See `AdminClient.ensureKeyspace`. `ports.create` succeeds if the keyspace exists. */
export async function ensureKeyspace(
  ports: EnsurePorts<NewKeyspace | undefined>,
  name: string,
  given: NewKeyspace | undefined,
  options: CallOptions | undefined,
): Promise<void> {
  const { history, rest: config } = splitHistory(given);
  const { shards: wanted } = checkNewKeyspace(name, config);
  await untilServing(ports, `keyspace ${name}`, options, async (within) => {
    // Look the keyspace up first, which needs neither the root ensemble nor operator rights.
    const replies = await ports.discovery.survey(`keyspace ${name}`, null, within(Infinity));
    const shards = agreedShardCount(replies, name);
    if (shards === undefined) {
      await ports.create(config, within(attemptMs));
      return "it exists, but not every node knows it yet";
    }
    if (wanted !== undefined && wanted !== shards) throw invalid(otherShardCount(name, shards, wanted));
    const serving = new Set([...statusesOf(replies)].flatMap((peer) => (peer.serving ? peer.ensemble : [])));
    const leaderless = shardNames(name, shards).filter((shard) => !serving.has(shard));
    if (leaderless.length > 0)
      return `it exists, but nobody leads ${formatList(leaderless)}: check that a majority of each shard's nodes runs`;
    if (history !== undefined)
      await Promise.all(shardNames(name, shards).map((shard) => ports.keepHistory(shard, history, within(attemptMs))));
    return null;
  });
}

/**
 * Returns the number of shards if most members that have replied list the keyspace with it, and none with another.
 * Otherwise some of them are behind, and the root ensemble has to decide.
 */
function agreedShardCount(replies: SurveyReplies, name: string): number | undefined {
  const known = keyspacesByNode(replies);
  const counts = known.flatMap((keyspaces) => shardsOf(name, keyspaces)?.length ?? []);
  return 2 * counts.length > known.length && new Set(counts).size === 1 ? counts[0] : undefined;
}
