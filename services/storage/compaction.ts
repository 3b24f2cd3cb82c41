/**
 * Frees the garbage in the log. A compaction persists the live objects of sparse files again, so that the next
 * checkpoint removes these files. Only one of its methods runs at a time.
 */
import type { EnsembleName } from "#protocol/identifiers";
import type { WriteBatch } from "#protocol/ports";
import type { Contents } from "./contents.ts";
import { walkLog } from "./log-walk.ts";
import type { Log } from "./log/log.ts";
import type { DiskSpace } from "./space/disk-space.ts";
import type { Tuning } from "./storage-options.ts";
import type { Writer } from "./writer.ts";

/** The headers of frames count as garbage, but a compaction writes them again. So this much is always tolerated. */
const minGarbageBytes = 4096;
/** Each round searches all rows for those in its files. It takes this share of the log, so that the search stays a small part of its work. */
const roundShare = 1 / 16;
/** On a nearly full disk, a log file is compacted if it has at least this share of garbage. */
const minGarbageShare = 1 / 64;
/** The objects that such a compaction copies at a time may take this share of the free space. */
const maxUsedShare = 7 / 8;

/** A log file that a compaction may remove. */
interface OldFile {
  readonly file: number;
  readonly bytes: number;
  readonly liveBytes: number;
}

export interface CompactionPorts {
  readonly contents: Contents;
  readonly log: Log;
  readonly writer: Writer;
  readonly tuning: Tuning;
  persist(objects: WriteBatch["objects"]): Promise<void>;
  /** Reports objects that cannot be read. Their files stay until the keys are written again. */
  damaged(ensemble: EnsembleName, keys: readonly string[]): void;
  /** Throws if the store is closing. */
  check(): void;
}

export class Compaction {
  readonly #ports: CompactionPorts;
  /** The files that a compaction has tried. One that is still there has a damaged object, and is not tried again. */
  readonly #tried = new Set<number>();
  /** Set while a round runs that began with far too much garbage. */
  #isBehind = false;
  #waiting: { bytes: number; readonly resume: () => void }[] = [];

  constructor(ports: CompactionPorts) {
    this.#ports = ports;
  }

  /**
   * Applies back-pressure to a writer of this many bytes, if compactions have fallen behind.
   * @returns a promise that resolves when twice as many have been moved, or the round has ended.
   */
  pressure(bytes: number): Promise<void> | undefined {
    return this.#isBehind ? new Promise((resume) => this.#waiting.push({ bytes: 2 * bytes, resume })) : undefined;
  }

  /** Compacts the sparsest files, if the log has more garbage than live objects. */
  async round(): Promise<void> {
    const { contents, tuning } = this.#ports;
    const files = this.#oldFiles();
    const garbage = garbageIn(files);
    const { liveBytes } = contents.usage;
    const slack = 2 * tuning.checkpointBytes + minGarbageBytes;
    if (garbage <= liveBytes + slack) return;
    const isBehind = garbage > 1.5 * liveBytes + 2 * slack;
    let room = Math.max(tuning.checkpointBytes + minGarbageBytes, roundShare * (garbage + liveBytes));
    const chosen = files.filter((one) => isSparse(one) && (room -= one.bytes) + one.bytes > 0);
    await this.#move(chosen, isBehind);
  }

  /** Compacts all sparse or small files, whatever the amount of garbage, because an ensemble was deleted. */
  async afterDeletion(): Promise<void> {
    const minBytes = this.#ports.tuning.checkpointBytes / 4;
    await this.#move(this.#oldFiles().filter((one) => isSparse({ ...one, bytes: Math.max(one.bytes, minBytes) })));
  }

  /** Compacts the files with the largest share of garbage, a few at a time, because their objects take twice their space until the checkpoint. */
  async pack(space: DiskSpace): Promise<void> {
    const { writer, tuning } = this.#ports;
    const firstNewFile = writer.checkpointedFile;
    for (space.measure(); space.isTight; space.measure()) {
      const before = this.#oldFiles();
      const roomBytes = (space.size?.freeBytes ?? 0) * maxUsedShare;
      const candidates = before
        .filter(({ file, bytes, liveBytes }) => file < firstNewFile && liveBytes <= bytes * (1 - minGarbageShare))
        .filter(({ liveBytes }) => liveBytes <= roomBytes);
      const maxBytes = Math.min(roomBytes, tuning.checkpointBytes);
      let movedBytes = 0;
      const files = candidates.filter(({ liveBytes }, at) => (movedBytes += liveBytes) <= maxBytes || at === 0);
      if (files.length === 0) return;
      await this.#move(files);
      // If a round has gained little, the remaining files are no better.
      if (garbageIn(before) - garbageIn(this.#oldFiles()) < garbageIn(files) / 8) return;
    }
  }

  /** Lists the files before the checkpoint, the sparsest first. */
  #oldFiles(): OldFile[] {
    const { contents, log, writer } = this.#ports;
    return [...log.sizes]
      .filter(([file]) => file < writer.checkpointedFile && !this.#tried.has(file))
      .map(([file, bytes]) => ({ file, bytes, liveBytes: Math.min(bytes, contents.usage.files.get(file) ?? 0) }))
      .sort((one, other) => one.liveBytes * other.bytes - other.liveBytes * one.bytes);
  }

  /** Persists the live objects of these files again, and takes the checkpoint that removes the files. */
  async #move(chosen: readonly OldFile[], isBehind = false): Promise<void> {
    const { contents, log, writer, check } = this.#ports;
    if (chosen.length === 0) return;
    const files = new Set(chosen.map(({ file }) => file));
    for (const file of files) this.#tried.add(file);
    const damaged = new Map<EnsembleName, string[]>();
    const walk = { indexes: [...contents.ensembles.values()], files, check };
    this.#isBehind = isBehind;
    try {
      for await (const step of walkLog(contents, walk)) {
        const objects: WriteBatch["objects"][number][] = [];
        for (const { index, row, place, read } of step) {
          if (!index.isAt(row, place)) continue;
          if (read.kind === "found") objects.push({ ensemble: index.ensemble, object: read.object });
          else if (damaged.has(index.ensemble)) damaged.get(index.ensemble)?.push(index.rows.key(row));
          else damaged.set(index.ensemble, [index.rows.key(row)]);
        }
        // Nothing is awaited between the check of the places and this call, so no newer write of a key is undone.
        if (objects.length > 0) await this.#ports.persist(objects);
        this.#moved(step.reduce((sum, { place }) => sum + place.length + (place.isLarge ? place.valueBytes : 0), 0));
      }
      await writer.checkpoint();
    } catch (error) {
      for (const file of files) this.#tried.delete(file);
      throw error;
    } finally {
      this.#isBehind = false;
      this.#moved(Infinity);
    }
    for (const file of this.#tried) if (!log.sizes.has(file)) this.#tried.delete(file);
    for (const [ensemble, keys] of damaged) this.#ports.damaged(ensemble, keys);
  }

  #moved(bytes: number): void {
    this.#waiting = this.#waiting.filter((writer) => (writer.bytes -= bytes) > 0 || void writer.resume());
  }
}

const isSparse = ({ bytes, liveBytes }: OldFile): boolean => liveBytes < bytes / 2;

function garbageIn(files: readonly OldFile[]): number {
  return files.reduce((sum, { bytes, liveBytes }) => sum + bytes - liveBytes, 0);
}
