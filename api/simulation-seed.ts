/** What one seed stands for on the command line, and what is kept of its run. Both the main thread and its workers use it. */
import { InvariantError } from "#machines/protocol/errors";
import type { Batch } from "#machines/protocol/ports";
import type { Violation } from "#simulation/checkers/verdict";
import type { FaultKind } from "#simulation/nemesis";
import { simulate, type SimulateOptions, type SimulationResult, type SimulationStats } from "#simulation/run";
import { profiles } from "#simulation/profiles";
import { decodeFrame, encodeFrame, splitMessages } from "#transport/codec";

export type Seed = string | number;

/** The flags that, with a seed, decide everything that happens in its run. */
export interface SeedFlags {
  /** Seeds take turns in both lists: with 3,3,5 every third seed has five nodes. */
  readonly minutes: readonly number[];
  readonly nodes: readonly number[];
  /** How many nodes hold a member at first. */
  readonly members?: number;
  readonly sharers?: number;
  /** Nobody changes the cluster. */
  readonly fixed?: true;
  /** What all seeds are about; each draws its own unless given. */
  readonly theme?: string;
  readonly nemesis?: readonly FaultKind[];
  /** All seeds have slow disks, with this time of an fsync. */
  readonly fsyncMs?: readonly [min: number, max: number];
}

/** What is kept of a seed's run: plain data, small enough to pass between threads and to keep for thousands of seeds. */
export interface SeedRun {
  readonly seed: Seed;
  readonly nodes: number;
  readonly traceHash: string;
  readonly violations: readonly Violation[];
  readonly stats: SimulationStats;
}

const maxFrameBytes = 1_048_064;
/** Every so many seeds each frame is encoded and decoded as on NATS. */
const recodeEvery = 4;
/** Every so many seeds have slow disks, unless the flags say what the seeds are about. */
const slowDisksEvery = 25;
const slowFsyncMs = [100, 1000] as const;

/** A frame as it comes out at the other end of the wire. */
export function recode(batch: Batch): Batch {
  const frames = splitMessages(batch.messages, maxFrameBytes);
  const messages = frames.flatMap((frame) => {
    const decoded = decodeFrame(encodeFrame(batch, frame), maxFrameBytes);
    if (!decoded.ok) throw new InvariantError(`a frame that was sent is refused: ${decoded.reason}`);
    return decoded.batch.messages;
  });
  return { ...batch, messages };
}

export function nodesOf(seed: Seed, { nodes }: Pick<SeedFlags, "nodes">): number {
  return pickBySeed(seed, nodes) ?? 3;
}

export function minutesOf(seed: Seed, { minutes }: Pick<SeedFlags, "minutes">): number {
  return pickBySeed(seed, minutes) ?? 0.5;
}

function pickBySeed(seed: Seed, list: readonly number[]): number | undefined {
  const number = Number(seed);
  return list[Number.isSafeInteger(number) ? number % list.length : 0] ?? list[0];
}

/** What a seed stands for, together with the flags: the same every time. */
export function optionsOf(seed: Seed, flags: SeedFlags): SimulateOptions {
  const { members, sharers, fixed, nemesis } = flags;
  const profile = profiles.find(({ name }) => name === flags.theme);
  const nodes = nodesOf(seed, flags);
  const isRecoded = Number.isInteger(Number(seed)) && Number(seed) % recodeEvery === 0;
  const isSlow = (flags.theme ?? nemesis ?? sharers) === undefined && Number(seed) % slowDisksEvery === 0;
  const fsyncMs = flags.fsyncMs ?? (isSlow ? slowFsyncMs : undefined);
  return {
    seed,
    minutes: minutesOf(seed, flags),
    nodes,
    ...(sharers === undefined ? {} : { sharers }),
    ...(members === undefined ? {} : { members: Math.min(members, nodes) }),
    ...(fixed === undefined ? {} : { fixed }),
    ...(nemesis === undefined ? {} : { nemesis }),
    ...(profile === undefined ? {} : { theme: profile }),
    ...(fsyncMs === undefined ? {} : { fsyncMs }),
    ...(isRecoded ? { recode } : {}),
  };
}

export function toRun(seed: Seed, flags: SeedFlags, result: SimulationResult): SeedRun {
  const { traceHash, violations, stats } = result;
  return { seed, nodes: nodesOf(seed, flags), traceHash, violations, stats };
}

export async function runSeed(seed: Seed, flags: SeedFlags): Promise<SeedRun> {
  return toRun(seed, flags, await simulate(optionsOf(seed, flags)));
}
