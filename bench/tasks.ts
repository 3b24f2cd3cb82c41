/** What `npm run bench` asks of a worker process, and what that tells it. */
import type { Measured } from "#cli/bench/load";
import type { Operation } from "./systems/system.ts";

/** Of one system, in a process of its own, with all that belongs to it. */
export type Task = {
  readonly system: string;
  /** An existing folder: the worker's own is made in it. */
  readonly dir: string;
} & (ThroughputTask | SizesTask | QuietTask | WarmUpTask | OutageTask | StartTask | MemoryTask | ScaleTask);

export interface ThroughputTask {
  readonly part: "throughput";
  readonly operations: readonly Operation[];
  readonly levels: readonly number[];
  readonly ms: number;
}

export interface SizesTask {
  readonly part: "sizes";
  readonly bytes: readonly number[];
  readonly ms: number;
}

export interface QuietTask {
  readonly part: "quiet";
  readonly ms: number;
}

export interface WarmUpTask {
  readonly part: "warm-up";
  readonly ms: number;
}

/** Each kind so many times, in turns, on one cluster. */
export interface OutageTask {
  readonly part: "outage";
  readonly kinds: readonly OutageKind[];
  readonly trials: number;
}

/** SIGKILL of the leader, or SIGTERM. */
export type OutageKind = "kill" | "stop";

/** Starts with nothing on the disks, and with that many keys. */
export interface StartTask {
  readonly part: "start";
  readonly trials: number;
  readonly keys: number;
}

/** At rest, and as keys are added. */
export interface MemoryTask {
  readonly part: "memory";
  readonly keys: readonly number[];
  readonly ms: number;
  readonly restMs: number;
}

export interface ScaleTask {
  readonly part: "scale";
  readonly nodes: readonly number[];
  readonly ensembles: readonly number[];
  readonly ms: number;
  readonly restMs: number;
}

export interface Result extends Measured {
  readonly operation: Operation;
  readonly concurrency: number;
  /** CPU seconds for 1,000 operations: of the system's processes, and of the client's. */
  readonly serverCpu: number;
  readonly clientCpu: number;
}

/** Of one process, in MB. */
export interface Resident {
  readonly total: number;
  /** Its own: heaps, stacks. The rest is mapped from files: the program, and tables of the store. */
  readonly own: number;
  readonly peak: number;
}

export type Dimension = "nodes" | "ensembles" | "bytes" | "keys";

export type WorkerReport =
  | { readonly kind: "started"; readonly ms: number }
  | { readonly kind: "result"; readonly result: Result }
  | { readonly kind: "cold"; readonly operation: "put" | "get"; readonly perSecond: number }
  | { readonly kind: "quiet"; readonly p50Ms: number; readonly p99Ms: number }
  | { readonly kind: "memory"; readonly serverMegabytes: number; readonly clientMegabytes: number }
  /** The leader's process stood still for 300 ms. */
  | { readonly kind: "pause"; readonly keptLeadership: boolean }
  | { readonly kind: "outage"; readonly of: OutageKind; readonly firstPutMs: number; readonly gapMs: number }
  | { readonly kind: "start"; readonly keys: number; readonly ms: number }
  /** Puts per second. */
  | {
      readonly kind: "warm-up";
      readonly after: "start" | "election";
      readonly first: readonly number[];
      readonly steady: number;
    }
  /** All of its nodes without load. */
  | {
      readonly kind: "rest";
      readonly dimension: Dimension;
      readonly size: number;
      readonly nodes: readonly Resident[];
      /** The busiest node's share of a core. */
      readonly cpuShare: number;
    }
  | { readonly kind: "point"; readonly dimension: Dimension; readonly size: number; readonly result: Result }
  /** What it is about to do. */
  | { readonly kind: "says"; readonly what: string };

export type Sample = WorkerReport & { readonly system: string };

/** Updates and commits are measured with up to 64 callers, and inserts with more than one, which keeps a run short. */
export function isMeasured(operation: Operation, callers: number): boolean {
  if (operation === "insert") return callers > 1;
  return operation === "put" || operation === "get" || callers <= 64;
}

const counted: readonly WorkerReport["kind"][] = ["result", "outage", "start", "rest", "point", "warm-up", "quiet"];

/** Whether a progress bar moves by one. */
export function isStep(report: WorkerReport): boolean {
  return counted.includes(report.kind);
}

/** How many of those a task tells, when all goes well. */
export function stepsOf(task: Task): number {
  switch (task.part) {
    case "throughput":
      return task.operations.flatMap((one) => task.levels.filter((level) => isMeasured(one, level))).length;
    case "outage":
      return task.kinds.length * task.trials;
    case "start":
      return 2 * task.trials;
    case "memory":
      return 1 + 4 * task.keys.length;
    case "scale":
      return 3 * (task.nodes.length + task.ensembles.length);
    case "sizes":
      return 2 * task.bytes.length;
    case "quiet":
      return 1;
    case "warm-up":
      return 2;
  }
}
