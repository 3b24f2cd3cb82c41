/** Damages one object on the disk of a node of the `TestCluster`. */
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import { storedRows } from "#simulation/stored-rows";
import type { TestCluster } from "./cluster.ts";

/** Overwrites the key's record in the log with zeros, after a checkpoint has reached it. */
export async function loseRecord(
  cluster: TestCluster,
  node: NodeName,
  ensemble: EnsembleName,
  key: string,
): Promise<void> {
  await cluster.result(cluster.member(node).storage.checkpoint());
  const disk = cluster.disks.get(node);
  const place = disk && storedRows(disk.records).get(ensemble)?.get(key)?.place;
  const file = place && disk?.files.get(`memory/log/${String(place.file).padStart(6, "0")}.wal`);
  if (place === undefined || file === undefined) throw new Error(`${node} has no record of ${key}`);
  file.content.fill(0, place.offset, place.offset + place.length);
}
