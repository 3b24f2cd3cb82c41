/** The public types of backups and restores. */
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import type { CallOptions } from "./calls.ts";

/** A `Writable` of `node:stream`. Only a part of it is declared, so that these types do not need those of Node.js. */
export interface WritableLike {
  write(chunk: Uint8Array): boolean;
  destroy(error?: Error): unknown;
  readonly writableEnded: boolean;
}

/** A `Readable` of `node:stream`. Only a part of it is declared, so that these types do not need those of Node.js. */
export interface ReadableLike extends AsyncIterable<unknown> {
  destroy(error?: Error): unknown;
  readonly readableEnded: boolean;
}

/** How far a backup or a restore has come. */
export interface BackupProgress {
  /** Describes the current stage for people, such as `reading accounts`. The counts begin at zero in each stage. */
  readonly stage: string;
  readonly entries: number;
  readonly bytes: number;
  /** The value of `bytes` at which the stage ends. It is absent if that is not known. */
  readonly totalBytes?: number;
}

/** The options that `backup` and `restore` share. */
export interface BackupCallOptions extends CallOptions {
  /**
   * The time limit of each step, in milliseconds: a request with its retries, or a wait for the stream. The call as a
   * whole has no limit. Default: 60,000.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Is called at the start and the end of each stage, and at most ten times a second between them. An exception from
   * it is logged.
   */
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined;
  /** Receives each warning that the command would print. An exception from it is logged. */
  readonly onWarning?: ((text: string) => void) | undefined;
}

/** The options of `backup`, which are those of `quorate backup`. */
export interface BackupOptions extends BackupCallOptions {
  /** Saves only these ensembles and keyspaces, and not the ring. Default: all ensembles and the ring. */
  readonly ensembles?: readonly EnsembleName[] | undefined;
  /** Whether the access rules are saved. Default: true, or false with `ensembles`. */
  readonly access?: boolean | undefined;
  /** False leaves out the ring. Default: true. */
  readonly ring?: boolean | undefined;
  /** Saves all other keys if some are damaged, and names those in `lacks`. Default: false, which fails with CORRUPT. */
  readonly skipDamaged?: boolean | undefined;
  /** Saves the rest if an ensemble or a shard has no leader, and names it in `lacks`. Default: false, which fails. */
  readonly skipUnavailable?: boolean | undefined;
}

/** The result of `backup`: the object of `quorate backup --json`, without `file`. */
export interface BackupReport {
  readonly ensembles: readonly EnsembleName[];
  /** The number of entries and counters that were saved from the ensembles. */
  readonly entries: number;
  /** The number of saved entries of the ring. It is absent if there are none. */
  readonly ringEntries?: number;
  /** The users whose access rules were saved. It is absent if the rules were left out. */
  readonly accessRules?: readonly string[];
  /** The number of damaged keys that were left out. */
  readonly damaged?: number;
  /** The kinds of state that the file does not hold, by design or because of the options. */
  readonly omits: readonly string[];
  /** The warnings about data that the file should have, but lacks or may lack. It is absent if there are none. */
  readonly lacks?: readonly string[];
  /** The ensembles whose own restore had not finished. It is absent if there are none. */
  readonly unfinished?: readonly EnsembleName[];
}

/** The options of `restore`, which are those of `quorate restore`. */
export interface RestoreOptions extends BackupCallOptions {
  /** Pins the ensembles that the restore creates to these nodes. Default: they are placed or pinned as they were. */
  readonly members?: readonly NodeName[] | undefined;
  /** Maps the names of saved ensembles and keyspaces to the names under which they are restored. */
  readonly as?: Readonly<Record<EnsembleName, EnsembleName>> | undefined;
  /** Continues an interrupted restore of the same file. Default: false. */
  readonly continue?: boolean | undefined;
  /**
   * True sets the file's access rules before any data is written, for the users who have no rule yet. False leaves them
   * out. Default: they are left out, but data that was protected is refused with CONFIG if this cluster has no rules.
   */
  readonly access?: boolean | undefined;
  /**
   * False leaves out the file's entries of the ring. Default: true. A ring with data is ENSEMBLE_EXISTS, or is left out
   * if `as` renames every ensemble.
   */
  readonly ring?: boolean | undefined;
  /** Restores only the ring, even into one with data, where deleted keys can return. Default: false. */
  readonly ringOnly?: boolean | undefined;
  /** Restores only these ensembles, keyspaces or shards of the file, and not its ring. Default: everything. */
  readonly only?: readonly string[] | undefined;
  /** All fencing tokens of the restored ensembles are higher than this one. Default: all that file and cluster know. */
  readonly tokensAbove?: bigint | undefined;
}

/** The result of `restore`: the object of `quorate restore --json`, without `file`. */
export interface RestoreReport {
  /** The restored ensembles, under their new names. */
  readonly ensembles: readonly EnsembleName[];
  /** The number of entries and counters that were restored into the ensembles. */
  readonly entries: number;
  /** The number of restored entries of the ring. It is absent if no entry of the ring was read. */
  readonly ringEntries?: number;
  /** The number of entries of the ring that were not restored, because their keys have newer writes. */
  readonly ringEntriesOutdated?: number;
  /** The users whose access rules were restored. It is absent without the option `access`. */
  readonly accessRules?: readonly string[];
  /** The warnings with which the file was written. It is absent if there are none. */
  readonly lacks?: readonly string[];
  /** Describes everything that the restore has left out. */
  readonly notRestored: readonly string[];
}
