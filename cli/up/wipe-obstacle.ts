/** Decides whether a cluster can lose the disk of one node. */
import { nodeOf } from "#protocol/identifiers";
import type { ClusterStatus } from "#services/types/public-types";

/** @returns a clause that can follow "because", or undefined if the other nodes have all data and every majority. */
export function wipeObstacle(
  { health, ensembles }: Pick<ClusterStatus, "health" | "ensembles">,
  node: string,
): string | undefined {
  if (health?.healthy !== true)
    return `the cluster is not healthy: ${health?.problems[0]?.message ?? "no node answers"}`;
  for (const [name, { views, peers }] of Object.entries(ensembles)) {
    const [members = []] = views;
    if (views.length > 1) return `the members of ${name} are changing`;
    const others = members.filter((id) => nodeOf(id) !== node);
    if (others.length === members.length) continue;
    if (2 * others.length <= members.length) return `${name} has no majority without it`;
    const behind = others.find(
      (id) => !peers.some((peer) => peer.id.endsWith(`/${id}`) && peer.trusted && (peer.lag?.writes ?? 0) === 0),
    );
    if (behind !== undefined) return `${nodeOf(behind)} does not have all data of ${name} yet`;
  }
  return undefined;
}
