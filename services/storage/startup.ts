/** Opens a store: loads its metadata, recovers its contents, and durably revokes the trust of peers whose objects may be incomplete. */
import { QuorateError } from "#common/errors";
import type { EnsembleName } from "#protocol/identifiers";
import type { OpenReport } from "#protocol/ports";
import { orUndo } from "../runtime/run-all.ts";
import type { Contents } from "./contents.ts";
import { clearRanges, type Database, hasRecords } from "./database/database.ts";
import type { Disk, OpenedDatabase } from "./disk/disk.ts";
import { checkBeforeOpening, checkOpened } from "./format-5/checks.ts";
import { completeMigration, copyOldStore } from "./format-5/migrate.ts";
import { hasOldObjects } from "./format-5/old-store.ts";
import type { ChainPosition } from "./log/frame.ts";
import { checkGeneration, HighWater, type Mark, readMark } from "./log/high-water.ts";
import { Log, logFolder } from "./log/log.ts";
import { MetadataFile, metadataFileNames } from "./metadata/metadata-file.ts";
import { PeerRecords } from "./metadata/peer-records.ts";
import { formatOf, formats } from "./metadata/record-codec.ts";
import { type Losses, recover, type Recovered } from "./recovery.ts";
import { chunksFrom } from "./snapshot/chunks.ts";
import { StoredIndex } from "./snapshot/stored-index.ts";
import { allStripes } from "./snapshot/stripes.ts";
import type { StorageOptions, Tuning } from "./storage-options.ts";
import { Writer, type WriterPorts } from "./writer.ts";

/** This empty file exists between a clean stop and the next start. */
export const closedName = "closed";

export interface Started {
  readonly report: OpenReport;
  readonly peers: PeerRecords;
  readonly metadataFile: MetadataFile;
  readonly highWater: HighWater;
  readonly contents: Contents;
  readonly log: Log;
  readonly stored: StoredIndex;
  readonly writer: Writer;
  /** The ensembles that may have damaged objects. */
  readonly damaged: Set<EnsembleName>;
  readonly checkFiles: OpenedDatabase["check"];
  readonly recheckFiles: OpenedDatabase["check"];
}

export interface Startup extends StorageOptions, Pick<WriterPorts, "failed" | "checkpointed"> {
  readonly disk: Disk;
  readonly tuning: Tuning;
  /** Registers the closing of a resource that the start has opened. */
  onClose(close: () => Promise<unknown>): void;
}

/** The caller holds the disk's lock. @throws QuorateError CORRUPT, CONFIG, LOCKED, or the disk's error. */
export async function start(startup: Startup): Promise<Started> {
  const { disk, tuning, onEvent, onClose, clock } = startup;
  const { dir, files } = disk;
  await files.makeDirectory(dir);
  const distrusted = new Map(await disk.migrate?.());
  const peers = new PeerRecords(startup.cluster, startup.node);
  const metadataFile = new MetadataFile(files, dir);
  onClose(() => metadataFile.close());
  const { blob, generation, damaged: copies } = await metadataFile.load();
  for (const what of copies) onEvent?.({ type: "copyDamaged", what });
  const mark = await readMark(files, `${dir}/high-water`);
  if (blob !== undefined) peers.decode(blob);
  else if (mark !== undefined) throw lostPromisesError(dir);
  checkGeneration(dir, generation, mark);
  const format = blob === undefined ? formats.current : formatOf(blob);
  if (format !== formats.current) await checkBeforeOpening(startup, format);
  // The file goes before the database is opened. If damage that was not checked for then crashes the process, the next start checks everything.
  const wasClosed = (await files.list(dir)).includes(closedName);
  await files.remove(`${dir}/${closedName}`);
  // A migration deletes the old records, so their files must be verified before it reads them.
  const opened = await disk.openDatabase(blob !== undefined, wasClosed && format === formats.current);
  const { db, lost } = opened;
  onClose(() => db.close());
  if (lost !== undefined) onEvent?.({ type: "salvaged", what: `${lost}; its other records were saved` });
  const damaged = new Set<EnsembleName>();
  /** @returns whether a peer has lost its trust. */
  const react = (losses: Losses): boolean => {
    const found = peers.distrust((ensemble) => losses.problem ?? losses.problems.get(ensemble), losses.tail.last.turn);
    for (const [label, what] of found) distrusted.set(label, what);
    for (const ensemble of losses.damaged) damaged.add(ensemble);
    reportLosses(startup, losses, found);
    return found.size > 0;
  };
  if (format !== formats.current) {
    await orUndo(
      () => checkOpened(startup, db, format),
      // The earlier release must find the directory as it has left it.
      async () => void (wasClosed && (await (await files.open(`${dir}/${closedName}`)).close())),
    );
    const firstTurn = (last: ChainPosition): number => highestTurn(last, mark, peers);
    react(await copyOldStore(startup, { ...opened, files, mark, wasClosed, format }, firstTurn));
    // This save switches to the copy, together with the trust that it lacks.
    await metadataFile.save(peers.encode());
  }
  if (blob !== undefined) await completeMigration(startup, db);
  const log = await new Log(files, `${dir}/${logFolder}`, Math.floor(tuning.checkpointBytes / 128)).list();
  onClose(() => log.close());
  const recovered = await recover({ ...opened, files, log, mark, wasClosed, cacheBytes: tuning.cacheBytes, clock });
  const { contents, checkpoint, tail } = recovered;
  onClose(async () => contents.release());
  if (blob === undefined && (tail.last.turn > 0 || lost !== undefined || (await hasObjects(db))))
    throw lostPromisesError(dir);
  for (const { path, what } of recovered.lostFiles) onEvent?.({ type: "valueDamaged", what: `${path} ${what}` });
  // Revoked trust must be durable before a checkpoint hides the loss. But the first metadata must follow the first
  // checkpoint, because a start takes its absence for a loss.
  if (blob !== undefined && react(recovered)) await metadataFile.save(peers.encode());
  // After a loss, a new chain begins above every turn that was ever written.
  const isWhole = blob === undefined || recovered.problem === undefined;
  const position = isWhole ? tail.last : { turn: highestTurn(tail.last, mark, peers) + 1, chain: 0 };
  const stored = new StoredIndex(contents, tuning, checkpoint, recovered.isLoaded, startup.space);
  const writer = new Writer({ ...startup, contents, log, stored }, position);
  if (checkpoint !== undefined && wasClosed && isWhole && tail.isEmpty && recovered.isLoaded)
    await log.resume(checkpoint.offset);
  else await checkpointAfterRecovery(disk, log, recovered, writer);
  if (recovered.restored.length > 0 && recovered.isLoaded) stored.renew();
  if (blob === undefined) await metadataFile.save(peers.encode());
  if (lost !== undefined) await opened.acknowledge?.();
  const highWater = await HighWater.open(
    files,
    `${dir}/high-water`,
    { ...writer.position, generation: metadataFile.generation },
    (error) => onEvent?.({ type: "markFailed", what: String(error) }),
  );
  onClose(() => highWater.close());
  await files.syncDirectory(dir);
  return {
    peers,
    metadataFile,
    highWater,
    contents,
    log,
    stored,
    writer,
    checkFiles: opened.check,
    recheckFiles: opened.recheck,
    report: { distrusted },
    damaged: lost === undefined ? damaged : new Set(contents.ensembles.keys()),
  };
}

/** Whether the database has a chunk of an index, or an object of an earlier format. */
async function hasObjects(db: Database): Promise<boolean> {
  for (const range of [...chunksFrom("base", 0), ...chunksFrom("delta", 0)])
    if (await hasRecords(db, range)) return true;
  return hasOldObjects(db);
}

function highestTurn(last: ChainPosition, mark: Mark | undefined, peers: PeerRecords): number {
  return Math.max(last.turn, mark?.turn ?? 0, peers.highestTurn());
}

/** Begins a new log file, so that no frame is ever appended after a torn one. */
async function checkpointAfterRecovery(
  { files, dir }: Disk,
  log: Log,
  found: Recovered,
  writer: Writer,
): Promise<void> {
  const { contents, checkpoint, tail, isLoaded } = found;
  await files.makeDirectory(`${dir}/${logFolder}`);
  await files.syncDirectory(dir);
  if (tail.newest !== undefined) await log.rewrite(tail.newest, tail.newest.bytes);
  if (checkpoint === undefined) await clearRanges(contents.db, [allStripes]);
  // A row may refer to a file that is lost. Its number must not be used again.
  await writer.inLogOrder(log.roll(writer.position, checkpoint?.file));
  await (isLoaded ? writer.checkpoint() : writer.completeSnapshot());
}

function reportLosses({ onEvent }: Startup, { restored, damaged }: Losses, distrusted: Map<string, string>): void {
  for (const what of restored) onEvent?.({ type: "indexRestored", what });
  for (const name of damaged) onEvent?.({ type: "valueDamaged", what: `an object of ${name} is damaged in the log` });
  for (const [label, what] of distrusted) onEvent?.({ type: "distrusted", what: `${label}: ${what}` });
}

/** Only a new directory or an interrupted first start may lack the metadata file. */
function lostPromisesError(dir: string): QuorateError {
  return new QuorateError(
    "CORRUPT",
    `${dir} holds objects but none of the promises made with them (${metadataFileNames.join(" and ")} are missing): ` +
      "put both files back if they were only moved, never from an older copy; or start the node with an empty directory",
  );
}
