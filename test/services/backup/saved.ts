/** Backups of a simulated cluster, in memory. */
import { PassThrough, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import type { BackupOptions, RestoreOptions } from "#services/types/public-types";
import type { KeyspaceCluster } from "../client/keyspace/cluster.ts";
import { inRealAndVirtualTime } from "../cluster/placement/placed-cluster.ts";

/** Takes a backup, and returns the function that restores it. */
export async function save(cluster: KeyspaceCluster, options: BackupOptions) {
  const file = new PassThrough();
  const [, bytes] = await inRealAndVirtualTime(cluster, Promise.all([cluster.app.backup(file, options), buffer(file)]));
  return (plan: RestoreOptions) => inRealAndVirtualTime(cluster, cluster.app.restore(Readable.from([bytes]), plan));
}
