/**
 * Plans the clients' operations in advance from the seed, so that a failing plan can be shrunk by removing operations.
 * Each operation starts at its own time, regardless of the earlier ones.
 */
import type { EnsembleName } from "#protocol/identifiers";
import type { OpKind } from "../../checkers/history.ts";
import { ensembleName, spareEnsemble } from "../../cluster.ts";
import { streamOf, type SeededRandom } from "../../random.ts";

export interface PlannedOperation {
  readonly id: number;
  readonly atMs: number;
  readonly client: number;
  readonly kind: OpKind;
  readonly key: string;
  readonly timeoutMs: number;
  /** Whether the operation expects an older version instead of the newest one that its client knows. */
  readonly stale: boolean;
  readonly readRepair: boolean;
  /** The time after which the caller aborts the operation, or 0 for never. */
  readonly abortAfterMs: number;
}

/**
 * The kinds of client populations:
 * - `crowd`: a few clients run all kinds of operations on a few keys.
 * - `readers`: each key has its own reader, which waits only behind writes of that key. New clients write.
 * - `freshClients`: many keys, and many clients that each make one request. A client that kept waiting for an old
 *   leader would look for a new one, and a waiting operation blocks its key.
 */
export type ClientStyle = "crowd" | "readers" | "freshClients";

export interface WorkloadOptions {
  readonly seed: string | number;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly clients: number;
  readonly keys: number;
  /** The number of keys in the ensemble that is deleted and created again. */
  readonly spareKeys: number;
  readonly operationsPerSecond: number;
  /** The share of operations that are reads, regardless of the mix. A stuck write delays the reads behind it. */
  readonly readShare: number;
  /** The share of writes that are puts and deletes, regardless of the mix. */
  readonly deleteShare: number;
  readonly style: ClientStyle;
  /** The timeouts that callers choose from. */
  readonly timeoutsMs: readonly number[];
  /** The start and the end of each fault scenario. */
  readonly scenarios: readonly (readonly [number, number])[];
}

/** Draws the numbers of clients and keys for a style. */
export function sizesOf(style: ClientStyle, random: SeededRandom, forMs: number): { clients: number; keys: number } {
  const crowd = { clients: random.between(3, 8), keys: random.between(1, 12) };
  const keys = random.between(6, 14);
  const freshClients = Math.ceil((forMs / 1000) * random.between(16, 32));
  if (style === "readers") return { clients: keys + freshClients, keys };
  return style === "freshClients" ? { clients: sweepers + freshClients, keys: random.between(16, 40) } : crowd;
}

export function keyName(key: number, { keys, spareKeys }: Pick<WorkloadOptions, "keys" | "spareKeys">): string {
  return key < keys - spareKeys ? `k${key}` : `s${key}`;
}

export function ensembleOf(key: string): EnsembleName {
  return key.startsWith("s") ? spareEnsemble : ensembleName;
}

const mix: readonly (readonly [OpKind, number])[] = [
  ["get", 38],
  ["put", 22],
  ["update", 18],
  ["create", 9],
  ["delete", 7],
  ["safeDelete", 6],
  ["modify", 8],
];
const mixTotal = mix.reduce((sum, [, weight]) => sum + weight, 0);

export function planWorkload(options: WorkloadOptions): PlannedOperation[] {
  const random = streamOf(options.seed, "workload");
  const { style, fromMs, untilMs, clients, keys, operationsPerSecond } = options;
  if (style === "readers" && clients > keys) {
    const freshClients = planFreshClients(random, options, keys);
    return inOrder([...planReaders(random, options), ...freshClients]);
  }
  if (style === "freshClients")
    return inOrder([...planSweeps(random, options), ...planFreshClients(random, options, sweepers)]);
  const meanMs = 1000 / operationsPerSecond;
  const plan: PlannedOperation[] = [];
  for (let atMs = fromMs; ;) {
    atMs += random.exponential(meanMs);
    if (atMs >= untilMs) return plan;
    // Clients with high numbers are picked rarely, so they often do not know of a new leader.
    const client = Math.floor(random.unit() ** 3 * clients);
    const kind = random.chance(options.readShare) ? "get" : pickKind(random);
    // Some keys are much busier than others.
    const key = Math.min(random.below(keys), random.below(keys));
    plan.push(planned(random, options, plan.length + 1, atMs, client, kind, key));
  }
}

function planned(
  random: SeededRandom,
  options: WorkloadOptions,
  id: number,
  atMs: number,
  client: number,
  kind: OpKind,
  key: number,
): PlannedOperation {
  return {
    id,
    atMs: Math.floor(atMs * 1000) / 1000,
    client,
    kind: kind !== "get" && random.chance(options.deleteShare) ? random.pick(["delete", "put"]) : kind,
    key: keyName(key, options),
    timeoutMs: random.pick(options.timeoutsMs),
    stale: random.chance(0.15),
    readRepair: random.chance(0.1),
    abortAfterMs: random.chance(0.02) ? random.between(1, 60) : 0,
  };
}

const blindWrites = ["put", "put", "put", "delete"] as const;
const readEveryMs = 110;

/** Plans the reads of the style `readers`, with one client for each key. */
function planReaders(random: SeededRandom, options: WorkloadOptions): PlannedOperation[] {
  const plan: PlannedOperation[] = [];
  for (let key = 0; key < options.keys; key += 1) {
    const meanMs = readEveryMs * (0.5 + random.unit());
    for (let atMs = options.fromMs + random.exponential(meanMs); atMs < options.untilMs;) {
      plan.push({ ...planned(random, options, 0, atMs, key, "get", key), readRepair: false, abortAfterMs: 0 });
      atMs += random.exponential(meanMs);
    }
  }
  return plan;
}

/** The number of clients that read all keys. */
const sweepers = 6;
const sweepMs = 120;

/** Plans reads of all keys just before each scenario. The leader can then serve them without a round (PROTOCOL R17). */
function planSweeps(random: SeededRandom, options: WorkloadOptions): PlannedOperation[] {
  return options.scenarios.flatMap(([fromMs]) =>
    Array.from({ length: options.keys }, (_, key) => {
      const atMs = Math.max(options.fromMs, fromMs - 10 - sweepMs * random.unit());
      return planned(random, options, 0, atMs, key % sweepers, "get", key);
    }),
  );
}

/**
 * Plans clients in groups of three: one writes two keys, and two others read them when the writes have probably
 * returned. Each looks up the leader itself. So if there are two leaders, a write can go to one and the read to the
 * other.
 */
function planFreshClients(random: SeededRandom, options: WorkloadOptions, firstClient: number): PlannedOperation[] {
  const { fromMs, untilMs, clients, keys, readShare } = options;
  const plan: PlannedOperation[] = [];
  const groups = Math.floor((clients - firstClient) / 3);
  for (let group = 0; group < groups; group += 1) {
    const client = firstClient + group * 3;
    const atMs = shifted(random, options, fromMs + ((untilMs - fromMs) * (group + random.unit())) / groups);
    const gapsMs = [random.between(5, 60), random.pick([random.between(20, 120), random.between(30, 900)])];
    for (const key of [random.below(keys), random.below(keys)]) {
      const add = (who: number, kind: OpKind, ms: number): void => {
        if (ms + 3 < untilMs) plan.push(planned(random, options, 0, ms + 3 * random.unit(), who, kind, key));
      };
      add(client, random.chance(0.8) ? random.pick(blindWrites) : pickKind(random), atMs);
      for (const [index, gapMs] of gapsMs.entries())
        add(client + 1 + index, random.chance(0.6 + readShare / 2) ? "get" : pickKind(random), atMs + gapMs);
    }
  }
  return plan;
}

/**
 * The first share of a scenario, in which there is usually no new leader yet. Operations in it only block their keys.
 */
const lull = 0.35;

/** Moves most operations that would start in the lull of a scenario to a later part of it. */
function shifted(random: SeededRandom, { scenarios }: WorkloadOptions, atMs: number): number {
  for (const [fromMs, untilMs] of scenarios) {
    const lullMs = (untilMs - fromMs) * lull;
    if (atMs >= fromMs && atMs < fromMs + lullMs && random.chance(0.75))
      return fromMs + lullMs + random.unit() * (untilMs - fromMs - lullMs);
  }
  return atMs;
}

function inOrder(plan: readonly PlannedOperation[]): PlannedOperation[] {
  return [...plan].sort((a, b) => a.atMs - b.atMs).map((operation, index) => ({ ...operation, id: index + 1 }));
}

function pickKind(random: SeededRandom): OpKind {
  let at = random.below(mixTotal);
  for (const [kind, weight] of mix) {
    if (at < weight) return kind;
    at -= weight;
  }
  return "get";
}
