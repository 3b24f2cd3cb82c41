/** Refuses a migration for whose copy the disk or the memory has no room, before it changes anything. */
import { QuorateError } from "#common/errors";
import type { Files } from "../disk/files.ts";
import type { DiskSpace } from "./disk-space.ts";
import type { MemorySpace } from "./memory-space.ts";

export interface Migrated {
  readonly files: Files;
  readonly dir: string;
  readonly space?: DiskSpace | undefined;
  readonly format: number;
}

export class NoRoomError extends QuorateError {}

const inMebibytes = (bytes: number): number => bytes / 2 ** 20;

/**
 * @param factors for each folder of the data directory, the size of its copy relative to its own.
 * @throws QuorateError CONFIG.
 */
export async function checkRoom(
  { files, dir, space, format }: Migrated,
  factors: Readonly<Record<string, number>>,
): Promise<void> {
  let neededBytes = 0;
  for (const [folder, factor] of Object.entries(factors))
    for (const name of await files.list(`${dir}/${folder}`))
      neededBytes += factor * (await files.size(`${dir}/${folder}/${name}`));
  space?.measure();
  const freeBytes = space?.size?.freeBytes ?? Infinity;
  if (freeBytes >= neededBytes) return;
  throw new NoRoomError(
    "CONFIG",
    `the migration of ${dir} from format ${format} needs ${Math.ceil(inMebibytes(neededBytes))} MiB of free disk space, ` +
      `but ${Math.floor(inMebibytes(freeBytes))} MiB are free. Nothing was changed: add space, or start the node with its earlier version`,
  );
}

/** @throws QuorateError CONFIG if indexes of this size would fill the node's memory. */
export function checkMemory(
  { dir, format, memorySpace }: Pick<Migrated, "dir" | "format"> & { readonly memorySpace: MemorySpace },
  indexBytes: number,
): void {
  const { capacityBytes, limitBytes } = memorySpace;
  if (indexBytes <= capacityBytes) return;
  throw new NoRoomError(
    "CONFIG",
    `the migration of ${dir} from format ${format} needs ${Math.ceil(inMebibytes(indexBytes))} MiB of memory for its keys, ` +
      `but the limit of ${Math.floor(inMebibytes(limitBytes))} MiB (memoryLimitBytes) leaves ${Math.floor(inMebibytes(capacityBytes))} MiB for them. ` +
      "Nothing was changed: add memory, or start the node with its earlier version",
  );
}
