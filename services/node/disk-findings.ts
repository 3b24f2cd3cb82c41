/** Reports a disk that is filling, full or hung, as a part of the node's findings (status.ts). */
import type { Findings } from "#protocol/cluster/health";
import type { NodeName } from "#protocol/identifiers";
import type { DiskSpace } from "../storage/space/disk-space.ts";

export const inMebibytes = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`;

export function diskFindings(node: NodeName, space: DiskSpace | undefined): Partial<Findings> {
  if (space?.size === undefined || !space.isFilling) return {};
  const { heldBytes } = space;
  const held =
    heldBytes > 0 ? `, and ${Math.ceil(heldBytes / 2 ** 20)} MiB are kept for the next snapshot of its index` : "";
  const free = `${inMebibytes(space.size.freeBytes)} of ${inMebibytes(space.size.totalBytes)} are free${held}`;
  const remedy = "Delete data or add disk space";
  if (space.isFull) {
    const end = `It keeps a reserve (diskReserveBytes), and takes new data again by itself when ${inMebibytes(space.resumeBytes)} are free`;
    return { problems: [{ kind: "disk-full", message: `the disk of ${node} is full: ${free}. ${remedy}. ${end}` }] };
  }
  const end = `Below ${inMebibytes(space.reserveBytes + heldBytes)}, writes can fail with NO_SPACE`;
  return {
    warnings: [{ kind: "disk-filling", message: `the disk of ${node} is filling: ${free}. ${remedy}. ${end}` }],
  };
}

export function hungDiskMessage(node: NodeName, hungMs: number): string {
  const remedy = "Check its storage, and stop no other node meanwhile";
  return `the disk of ${node} hangs: a write has not completed for ${Math.floor(hungMs / 1000)} s. ${remedy}`;
}

/** @param hungMs see `DiskWatch.hungMs`. */
export function hungDiskFindings(node: NodeName, hungMs: number): Partial<Findings> {
  return hungMs === 0 ? {} : { problems: [{ kind: "disk-hung", message: hungDiskMessage(node, hungMs) }] };
}
