/**
 * Reads the chain of persisted batches (the "batch chain") of the formats 2 to 4. It detects writes that LevelDB has
 * lost: LevelDB silently drops unreadable parts of its log. Each batch that changes objects has a number, its turn, and
 * adds a chain record to its LevelDB batch. The record has a checksum, the chain value, that also covers the previous
 * record's chain value. A turn lost from the middle then leaves a gap, and a turn lost from the end leaves the last
 * turn below the high-water mark (high-water.ts). If the LevelDB was replaced by another one, its chain value differs
 * from the mark's.
 *
 * The records are stored in a ring buffer of `ringTurns` slots. The log that LevelDB replays at a start holds at most two write buffers (8 MiB), and
 * a turn takes more than 128 bytes, so the ring buffer covers the whole log.
 *
 * A record also carries the sum of each tree that its turn changed: a checksum over all the tree's segments (`Sum` in tree/hashes.ts). The first
 * record of a chain and every 4,096th record carry the sums of all trees. A tree that is rebuilt from the store is compared with these sums,
 * because LevelDB can also lose data that was written long ago.
 *
 * Layout: CRC-32 (also covers the record's key), flags (1: starts a chain, 2: has all trees), turn (double), seal, chain value, number of sums (16
 * bits), then for each sum: length of the ensemble's name, name, sum. The seal is a checksum over the turn's segment records and removed keys. The
 * chain value is a checksum over the previous chain value, turn, seal and sums.
 */
import { crc32 } from "node:zlib";
import { QuorateError } from "#common/errors";
import type { EnsembleName } from "#protocol/identifiers";
import { hashBytes } from "#protocol/consensus/object";
import { type Database, rangeOf } from "../database/database.ts";
import type { ChainPosition } from "../log/frame.ts";

const chainKind = 0x74; // t
const ringTurns = 65_536;
const coveredAt = 4;
const chainAt = 17;
const sumsAt = 21;
const minRecordBytes = sumsAt + 2;
const startFlag = 1;
const fullFlag = 2;

export interface ChainReport extends ChainPosition {
  /** A human-readable description of what is wrong with the chain. Undefined if the chain is intact. */
  readonly problem: string | undefined;
  /** The sum of every non-empty tree as of the last turn. Valid only if there is no `problem`. */
  readonly sums: Sums;
}

export type Sums = ReadonlyMap<EnsembleName, Uint8Array>;

export function isChainKey(key: Buffer): boolean {
  return key[0] === chainKind;
}

function chainAfter(chain: number, record: Buffer): number {
  return crc32(record.subarray(sumsAt), crc32(record.subarray(5, chainAt), chain));
}

/** Decodes the tree sums in a chain record. The caller has verified the record's checksum. */
function decodeSums(record: Buffer): Map<EnsembleName, Uint8Array> {
  const sums = new Map<EnsembleName, Uint8Array>();
  let at = minRecordBytes;
  for (let left = record.readUInt16BE(sumsAt); left > 0 && at < record.length; left--) {
    const end = at + 1 + (record[at] as number);
    sums.set(record.toString("utf8", at + 1, end), new Uint8Array(record.subarray(end, end + hashBytes)));
    at = end + hashBytes;
  }
  return sums;
}

interface Ring {
  /** The turn stored in each slot, or -1 for an empty slot. */
  readonly turns: Float64Array;
  readonly records: Map<number, Buffer>;
  problem: string | undefined;
}

async function readRing(db: Database): Promise<Ring> {
  const ring: Ring = {
    turns: new Float64Array(ringTurns).fill(-1),
    records: new Map(),
    problem: undefined,
  };
  try {
    for await (const page of db.scan(rangeOf(Buffer.from([chainKind])))) {
      for (const [key, record] of page) {
        const slot = key.length === 3 ? key.readUInt16BE(1) : -1;
        if (
          slot === -1 ||
          record.length < minRecordBytes ||
          record.readUInt32BE(0) !== crc32(record.subarray(coveredAt), crc32(key))
        ) {
          ring.problem = "a turn's record fails its checksum";
          continue;
        }
        ring.turns[slot] = record.readDoubleBE(5);
        ring.records.set(slot, record);
      }
    }
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    ring.problem = "the turns in the object store cannot be read through";
  }
  return ring;
}

/**
 * Verifies the chain backwards from the last turn, and compares it with the high-water mark. An empty store reports
 * turn -1.
 */
export async function checkChain(db: Database, mark: ChainPosition | undefined): Promise<ChainReport> {
  const ring = await readRing(db);
  let last = -1;
  for (const turn of ring.turns) if (turn > last) last = turn;
  if (last === -1) {
    return {
      turn: -1,
      chain: 0,
      problem: ring.problem ?? "the object store is empty",
      sums: new Map(),
    };
  }
  const at = (turn: number): Buffer | undefined => {
    const slot = turn % ringTurns;
    return ring.turns[slot] === turn ? ring.records.get(slot) : undefined;
  };
  const chain = at(last)?.readUInt32BE(chainAt) ?? 0;
  const problem = ring.problem ?? findGap(at, last) ?? compareMark(at, last, mark);
  return { turn: last, chain, problem, sums: collectSums(at, last) };
}

/** Collects the newest sum of each tree, walking back to the last record that carries all sums. */
function collectSums(at: (turn: number) => Buffer | undefined, last: number): Sums {
  const sums = new Map<EnsembleName, Uint8Array>();
  for (let turn = last, record = at(last); record !== undefined; record = at(--turn)) {
    for (const [ensemble, sum] of decodeSums(record)) if (!sums.has(ensemble)) sums.set(ensemble, sum);
    if (((record[coveredAt] as number) & fullFlag) !== 0) break;
  }
  return sums;
}

function findGap(at: (turn: number) => Buffer | undefined, last: number): string | undefined {
  const oldest = Math.max(0, last - ringTurns + 1);
  for (let turn = last; turn >= oldest; turn--) {
    const record = at(turn);
    if (record === undefined) return `turn ${turn} of ${last} is missing from the object store`;
    const starts = ((record[coveredAt] as number) & startFlag) !== 0;
    const before = starts ? undefined : at(turn - 1);
    if (starts || (before !== undefined && turn > oldest)) {
      const chain = chainAfter(before?.readUInt32BE(chainAt) ?? 0, record);
      if (chain !== record.readUInt32BE(chainAt)) return `turn ${turn} does not follow from turn ${turn - 1}`;
    }
    if (starts) return undefined;
  }
  return undefined;
}

function compareMark(
  at: (turn: number) => Buffer | undefined,
  last: number,
  mark: ChainPosition | undefined,
): string | undefined {
  if (mark === undefined) return undefined;
  if (last < mark.turn) return `the object store ends at turn ${last}, but turn ${mark.turn} was written`;
  const record = at(mark.turn);
  // If the ring buffer has no record for the mark's turn, the mark is too old to compare.
  if (record !== undefined && record.readUInt32BE(chainAt) !== mark.chain) {
    return `turn ${mark.turn} is not the one that was written: the object store is another's, or a copy`;
  }
  return undefined;
}
