/**
 * Builds a store's contents, and finds out what is lost. It writes nothing, so the offline tools use it too.
 *
 * It loads the stored index, replays the log's tail, and compares the sum of each tree with the one in the checkpoint or
 * the newest frame. If a part of the stored index is beyond repair, it rebuilds the indexes concerned from the whole log.
 */
import type { EnsembleName } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import { Contents } from "./contents.ts";
import type { OpenedDatabase } from "./disk/disk.ts";
import { isSparse, pack, type Slack } from "./index/packing.ts";
import type { Mark } from "./log/high-water.ts";
import { logStart, readTail, type Tail, type TailSource } from "./log/tail.ts";
import { findLostFiles, type LostFile } from "./lost-files.ts";
import { sameHash } from "./objects/content-hash.ts";
import { type Checkpoint, chunksOf, readCheckpoint } from "./snapshot/checkpoint.ts";
import { unpackChunk } from "./snapshot/chunks.ts";
import { readStripe } from "./snapshot/stripes.ts";
import { zeroHash } from "./tree/hashes.ts";

export interface Source extends OpenedDatabase, TailSource {
  readonly mark: Mark | undefined;
  readonly cacheBytes: number;
  readonly clock?: Clock | undefined;
}

/** What a start has found out about the objects of a store, in any format. */
export interface Losses {
  readonly tail: Tail;
  /** Why the objects of all ensembles may be incomplete. `problems` has the reasons for single ones. */
  readonly problem: string | undefined;
  readonly problems: ReadonlyMap<EnsembleName, string>;
  /** Descriptions of damage that has cost nothing. */
  readonly restored: readonly string[];
  /** The ensembles that have a damaged object. */
  readonly damaged: ReadonlySet<EnsembleName>;
}

export interface Recovered extends Losses {
  readonly contents: Contents;
  readonly checkpoint: Checkpoint | undefined;
  /** False if an index did not come from the checkpoint's chunks and the tail alone, so that a new snapshot is needed. */
  readonly isLoaded: boolean;
  readonly lostFiles: readonly LostFile[];
}

export const noCheckpoint = "the object store has no checkpoint";
/** The hashing of all segments yields to the event loop after this many pages of rows. */
const pagesPerPause = 8;
/** Without packing, the history of an index could need more memory than the index ever had. */
const slack: Slack = { bytes: 2 ** 20, share: 1 / 4 };

/** @param isThorough hashes all segments, instead of taking their hashes from the snapshot. */
export async function recover(source: Source, isThorough = source.lost !== undefined): Promise<Recovered> {
  const { db, log, cacheBytes, clock } = source;
  const contents = new Contents(db, log.read, cacheBytes, clock);
  const checkpoint = readCheckpoint(db);
  const { restored, lost } = await load(contents, checkpoint);
  const sums = new Map<EnsembleName, Uint8Array>(
    checkpoint?.trees.map(({ ensemble, sum }) => [ensemble, Buffer.from(sum, "hex")]),
  );
  const damaged = new Set<EnsembleName>();
  const tail = await readTail(source, checkpoint ?? logStart, (frame) => {
    contents.apply(frame);
    for (const [ensemble, sum] of frame.sums) {
      // The copy keeps no log file in memory.
      sums.set(ensemble, Uint8Array.from(sum));
      if (!frame.isBodyIntact) damaged.add(ensemble);
    }
  });
  const findWrong = (): EnsembleName[] =>
    [...new Set([...sums.keys(), ...contents.ensembles.keys()])].filter(
      (ensemble) => !sameHash(contents.of(ensemble).sum, sums.get(ensemble) ?? zeroHash),
    );
  const isWrong = tail.problem === undefined && findWrong().length > 0;
  const isDoubted = checkpoint !== undefined && (lost !== undefined || isThorough || isWrong);
  const isChanged = isDoubted && (await rehash(contents));
  const wrong = new Set(findWrong());
  const isRebuilt = checkpoint !== undefined && (lost !== undefined || (tail.problem === undefined && wrong.size > 0));
  if (isRebuilt) await rebuild(source, contents, wrong);
  const cause = lost ?? "the stored index does not have the sum of its tree";
  const problems = new Map(findWrong().map((ensemble) => [ensemble, incomplete(cause)]));
  if (isRebuilt && problems.size === 0) restored.push(`${cause}; the log has restored the index`);
  else if (isChanged && problems.size === 0) restored.push("the stored index has a wrong hash of a segment");
  for (const [ensemble, index] of contents.ensembles)
    if (index.rows.count === 0 && !index.hasChanges) contents.drop(ensemble);
  const problem = checkpoint === undefined ? incomplete(noCheckpoint) : tail.problem;
  const isLoaded = checkpoint !== undefined && !isRebuilt && !isChanged;
  const lostFiles = await findLostFiles(contents, log);
  for (const { ensembles } of lostFiles) for (const ensemble of ensembles) damaged.add(ensemble);
  return { contents, checkpoint, tail, isLoaded, lostFiles, problem, problems, restored, damaged };
}

/** A compaction drops the removal of a key, and may leave an older value of it in another file. */
const incomplete = (cause: string): string =>
  `${cause}; the index was rebuilt from the log, and may lack keys or have deleted ones`;

/** Loads all chunks that can be read. `lost` describes the first damage that is beyond repair. */
async function load(
  contents: Contents,
  checkpoint: Checkpoint | undefined,
): Promise<{ readonly restored: string[]; readonly lost: string | undefined }> {
  const restored: string[] = [];
  let lost: string | undefined;
  for (const { ensemble, rows } of checkpoint?.trees ?? []) contents.of(ensemble).table.reserve(rows);
  for (const { kind, number, name } of checkpoint === undefined ? [] : chunksOf(checkpoint)) {
    const stripe = readStripe(contents.db, name);
    const what = `${kind} chunk ${number} of the stored index is damaged`;
    if (stripe === undefined) lost ??= what;
    else
      unpackChunk(stripe.content, (ensemble) => {
        const index = contents.of(ensemble);
        return kind === "base" ? (view, at) => index.load(view, at) : (view, at) => index.loadChange(view, at);
      });
    if (stripe?.isRestored === true) restored.push(`${what}; its parity has restored it`);
    await contents.db.pause();
    for (const index of contents.ensembles.values())
      if (isSparse(index, slack) && index.loaded()) await pack(index, () => contents.db.pause());
  }
  for (const index of contents.ensembles.values())
    if (!index.loaded()) lost ??= `a key of ${index.ensemble} is damaged in the stored index`;
  return { restored, lost };
}

/** Hashes all segments. @returns whether that has changed a sum. */
async function rehash({ ensembles, db }: Contents): Promise<boolean> {
  let isChanged = false;
  let pages = 0;
  for (const index of ensembles.values()) {
    const { sum } = index;
    for (let page = 0; page < index.rows.pages; page++) {
      index.rehashPage(page);
      if (++pages % pagesPerPause === 0) await db.pause();
    }
    isChanged ||= !sameHash(sum, index.sum);
  }
  return isChanged;
}

/**
 * Replays the whole log into empty indexes for the `wrong` ensembles. The others have the right entries, and take only
 * the newest place of each, because a lost chunk may have recorded the moves of a compaction.
 */
async function rebuild(source: Source, contents: Contents, wrong: ReadonlySet<EnsembleName>): Promise<void> {
  for (const ensemble of wrong) contents.drop(ensemble);
  await readTail(source, logStart, async (frame) => {
    contents.apply(frame, (ensemble, object) => {
      if (wrong.has(ensemble) || object === undefined) return wrong.has(ensemble);
      const index = contents.of(ensemble);
      const row = index.find(object.key);
      return row !== 0 && index.names(row, object);
    });
    for (const ensemble of frame.sums.keys()) {
      const index = contents.of(ensemble);
      // A new snapshot follows, so the list of changes would only keep every removed key in memory.
      index.takeChanges(() => undefined);
      if (wrong.has(ensemble) && isSparse(index, slack)) await pack(index, () => contents.db.pause());
    }
  });
}
