/**
 * Checks the store on one disk. Without this, the parity, the log and the other members would repair what a bug of the
 * store has lost, and no client would see it.
 * - The store reports damage only between a fault and its repair.
 * - The peer records and the manager's state of an acknowledged batch are durable.
 * - At drawn checkpoints and removals of files, a power cut would lose no acknowledged object.
 */
import { sameBallot } from "#protocol/consensus/ballot";
import type { PeerRecord } from "#protocol/consensus/fact";
import type { WriteBatch } from "#protocol/ports";
import type { MemoryDisk } from "#services/storage/disk/memory-disk";
import { readMark } from "#services/storage/log/high-water";
import { Log, logFolder } from "#services/storage/log/log";
import { recover } from "#services/storage/recovery";
import { findDamagedChunks } from "#services/storage/snapshot/checkpoint";
import type { StorageEvent } from "#services/storage/storage-options";
import type { SimulatedDisk } from "../disk.ts";
import type { SeededRandom } from "../random.ts";
import type { SimulatedStorage } from "../storage.ts";

/** A crash between the two writes of a batch revokes the trust that this batch has claimed (services/storage/store.ts). */
const interruptedBatch = /, which completed it, never arrived$/;
/** A scrub may still report damage that it has found this long before the repair. */
const reportUs = 1_000_000;
/** The n-th step of a kind is examined with a chance of this number divided by n, so that long runs stay cheap. */
const certainSteps = { batch: 1, removal: 4 };

export class StoreChecker {
  /** Resolves when all examinations so far have ended. They take no virtual time, and change nothing in the run. */
  examined: Promise<unknown> = Promise.resolve();
  readonly #disk: SimulatedDisk;
  readonly #random: SeededRandom;
  readonly #found: (what: string) => void;
  readonly #steps = { batch: 0, removal: 0 };
  /** The number of faults after which the disk was first found flawless again, and when that was. */
  #repair = { faults: 0, atUs: -Infinity };

  constructor(disk: SimulatedDisk, random: SeededRandom, found: (what: string) => void) {
    this.#disk = disk;
    this.#random = random;
    this.#found = found;
  }

  /** A placeholder counts as a fault, because it reads as damaged. */
  get #faults(): number {
    return this.#disk.damages + this.#disk.placeholders;
  }

  /** Called for each event of the store. */
  judge({ type, what }: StorageEvent): void {
    const { faults, atUs } = this.#repair;
    if (this.#faults > faults || this.#disk.options.time.nowUs < atUs + reportUs) return;
    if (type === "valueDamaged" || type === "indexRestored" || (type === "distrusted" && !interruptedBatch.test(what)))
      this.#found(`reports damage that no fault has caused: ${what}`);
  }

  /** Called for each store that starts on the disk. */
  watch(storage: SimulatedStorage): void {
    storage.onPersisted = (batch) => this.#checkMetadata(batch);
    this.#disk.onStep = (step) => {
      // The order of writes matters while a batch is on its way to the log.
      const isTelling = this.#disk.unsure.length > 0 || this.#faults > this.#repair.faults;
      if (isTelling && !storage.hasFailed && this.#random.chance(certainSteps[step] / (this.#steps[step] += 1)))
        this.examined = Promise.all([this.examined, this.examine(storage, step)]);
    };
  }

  #checkMetadata({ records, deletedRecords = [], manager }: WriteBatch): void {
    const disk = this.#disk;
    if (manager !== undefined && Buffer.compare(manager, disk.manager ?? new Uint8Array()) !== 0)
      this.#found("acknowledges a state of the manager that is not durable");
    for (const label of [...records.keys(), ...deletedRecords]) {
      const wanted = deletedRecords.includes(label) ? undefined : records.get(label);
      if (placeOf(disk.record(label)) !== placeOf(wanted))
        this.#found(`acknowledges a change of the record ${label} that is not durable`);
    }
  }

  /** Recovers what a power cut would leave. A flaw is a violation on a sound disk, and its absence ends an excuse. */
  async examine(storage: SimulatedStorage, step: string): Promise<void> {
    const faults = this.#faults;
    const isSound = faults === this.#repair.faults;
    const atUs = this.#disk.options.time.nowUs;
    const flaw = await flawOf(this.#disk.afterPowerCut(), [...storage.acknowledged.values()]).catch(String);
    if (isSound && flaw !== undefined) this.#found(`would not survive a power cut after a ${step}: ${flaw}`);
    if (flaw === undefined && faults > this.#repair.faults) this.#repair = { faults, atUs };
  }
}

function placeOf(record: PeerRecord | undefined): string | undefined {
  return record && `${record.promised.epoch} ${record.fact.epoch} ${record.fact.seq}`;
}

async function flawOf(image: MemoryDisk, acknowledged: WriteBatch["objects"]): Promise<string | undefined> {
  const disk = image.attach();
  const { files, dir } = disk;
  await disk.lock();
  const { db } = await disk.openDatabase(true, false);
  const log = await new Log(files, `${dir}/${logFolder}`).list();
  const mark = await readMark(files, `${dir}/high-water`);
  const recovered = await recover({ db, files, log, mark, wasClosed: false, cacheBytes: 0 });
  const { contents, problem, problems, restored, lostFiles, damaged } = recovered;
  const [flaw = problem] = [
    ...problems.values(),
    ...restored,
    ...lostFiles.map(({ path, what }) => `${path} ${what}`),
    ...[...damaged, ...(await findDamagedChunks(db))].map((name) => `${name} is damaged`),
  ];
  if (flaw !== undefined) return flaw;
  for (const { ensemble, object } of acknowledged) {
    const entry = contents.of(ensemble).get(object.key);
    if (entry === undefined || !sameBallot(entry.ballot, object.ballot))
      return `the acknowledged object ${object.key} of ${ensemble} is missing`;
  }
  for (const [ensemble, index] of contents.ensembles)
    for (const { key } of index.entries(null, index.rows.count))
      if (contents.read(ensemble, key).kind !== "found") return `${key} of ${ensemble} cannot be read`;
  return undefined;
}
