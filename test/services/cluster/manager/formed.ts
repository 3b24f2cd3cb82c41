/** Nodes that form a cluster by enable and join, for tests of what comes after. */
import { expect } from "vitest";
import { QuorateError } from "#common/errors";
import { ownVersions } from "#protocol/cluster/features";
import type { PeerMembership } from "#services/cluster/manager/membership";
import type { MembershipStatus } from "#services/types/public-types";
import { TestCluster } from "../../node/cluster.ts";

export const codeOf = (error: unknown): string => (error instanceof QuorateError ? error.code : String(error));

/** How a call ended: `ok` or the code. */
export function endOf(cluster: TestCluster, work: () => Promise<unknown>, ms = 90_000): Promise<string> {
  const ended = work().then(() => "ok", codeOf);
  return cluster.result(ended, ms);
}

/** Nodes without any ensemble, of which the first is enabled and the others have joined. */
export async function formed(
  names: readonly string[],
  membership?: PeerMembership,
  traces = false,
  versions = ownVersions,
): Promise<TestCluster> {
  const options = { ensembles: [], traces, ...(membership === undefined ? {} : { membership }) };
  const cluster = new TestCluster(names, options);
  cluster.versions = versions;
  cluster.start();
  await cluster.clock.advance(50);
  const [first = "", ...others] = names;
  expect(await endOf(cluster, () => cluster.member(first).node.enable())).toBe("ok");
  for (const other of others) expect(await endOf(cluster, () => cluster.member(other).node.join(first))).toBe("ok");
  return cluster;
}

export const membership = (cluster: TestCluster, name: string): MembershipStatus =>
  cluster.member(name).node.status().membership;
