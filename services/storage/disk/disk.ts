/**
 * The port through which a store reaches its files and its database. node-disk.ts implements it with a directory, and
 * memory-disk.ts in memory.
 */
import type { Database } from "../database/database.ts";
import type { Files } from "./files.ts";

export interface OpenedDatabase {
  readonly db: Database;
  /** Set if the database was damaged, and has been replaced by a salvaged one. Describes the damage. */
  readonly lost?: string | undefined;
  /** The damage was confined to blocks within files. */
  readonly isBlockDamage?: boolean;
  /** Called when the reaction to `lost` is durable. Until then, each open reports the damage again. */
  readonly acknowledge?: () => Promise<void>;
  /** Verifies the files that the open has not verified. @returns a description of their damage, if any. */
  readonly check?: ((isCancelled: () => boolean) => Promise<string | undefined>) | undefined;
  /** Like `check`, but verifies all files, for damage that has occurred since. */
  readonly recheck?: OpenedDatabase["check"];
}

export interface Disk {
  /** The data directory, as a path of `files`. */
  readonly dir: string;
  readonly files: Files;
  /** Takes the disk for one store. @returns the function that releases it. @throws QuorateError LOCKED. */
  lock(): Promise<() => Promise<void>>;
  /**
   * Converts a directory whose layout is an earlier one.
   * @returns the peers that lost their trust, by label, with the reason.
   */
  migrate?(): Promise<ReadonlyMap<string, string>>;
  /**
   * @param isKnown the database must exist.
   * @param wasClosed the last store closed normally, so the verification of the files may be left to `check`.
   */
  openDatabase(isKnown: boolean, wasClosed: boolean): Promise<OpenedDatabase>;
}
