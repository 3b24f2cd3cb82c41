/** The draws that the plans of several workloads share. */
import type { NodeName } from "#protocol/identifiers";
import { defaultSettings } from "#protocol/settings";
import type { ConnectionLimits } from "../connection.ts";
import { type Fault, type FaultKind, planFaults, warmUpMs } from "../faults.ts";
import { calmNetwork, type LinkConditions } from "../network.ts";
import { planOperator } from "../operator-plan.ts";
import type { Setup } from "../plan.ts";
import type { SeededRandom } from "../random.ts";
import type { DrawnFault } from "./workload.ts";

export function nodeNamesOf(nodes: number): NodeName[] {
  return Array.from({ length: nodes }, (_, index) => `n${index + 1}`);
}

/**
 * Draws `count` faults for each started half minute of the run. Their `amount` is a random number that selects the
 * target, because that depends on the state of the run.
 */
export function spread(random: SeededRandom, kinds: readonly FaultKind[], setup: Setup, count: number): DrawnFault[] {
  const spanMs = setup.endMs - warmUpMs;
  return Array.from({ length: count * Math.ceil(spanMs / 30_000) }, () => {
    const atMs = warmUpMs + random.below(spanMs);
    const forMs = Math.min(random.between(50, random.pick([1000, 4000, 12_000])), setup.endMs - atMs);
    return { kind: random.pick(kinds), atMs, forMs, nodes: [], amount: random.below(60) };
  }).sort((a, b) => a.atMs - b.atMs);
}

/** Draws the faults of an application's processes. Each run favours some kinds, so that they accumulate. */
export function planApplicationFaults(random: SeededRandom, kinds: readonly FaultKind[], setup: Setup): DrawnFault[] {
  const favourites = random.shuffle(kinds).slice(0, random.between(1, kinds.length));
  return spread(random, favourites, setup, random.between(3, 10));
}

/** Draws the conditions of a network in which no frame is later than `maxLateMs`. */
export function drawWeather(random: SeededRandom, maxLateMs: number): LinkConditions {
  if (random.chance(0.3)) return calmNetwork;
  const some = (most: number): number => (random.chance(0.5) ? random.unit() * most : 0);
  return {
    loss: some(0.08),
    duplicates: some(0.1),
    minDelayUs: random.pick([50, 500, 5000]),
    meanDelayUs: random.pick([120, 2000, 20_000]),
    late: some(0.1),
    lateUs: Math.min(maxLateMs, random.pick([50, 500, 3000])) * 1000,
    ordered: random.chance(0.3),
    falseOffline: some(0.05),
  };
}

/** Plans one fault of a kind, so that workloads also meet the kinds that few themes have. */
export function planSingle(seed: string, kind: FaultKind, setup: Setup): Fault[] {
  const { nodes, endMs, nodeSettings, settings } = setup;
  const options = {
    seed,
    kinds: [kind],
    nodes: nodeNamesOf(nodes),
    fromMs: warmUpMs,
    untilMs: endMs,
    meanPauseMs: (endMs - warmUpMs) / 2,
    clockDrift: settings.clockDrift ?? defaultSettings.clockDrift,
    machines: Object.keys(nodeSettings),
  };
  return [...planFaults(options), ...planOperator(options)].slice(0, 1);
}

export const maxRoundTripMs = 200;

/** Draws a connection for each node and for the clients. A round trip between two nodes takes at most `roundTripMs`. */
export function drawConnections(
  random: SeededRandom,
  nodes: number,
  roundTripMs: number,
  bandwidths: readonly number[],
): Record<string, ConnectionLimits> {
  const draw = (shares: readonly number[]): ConnectionLimits => ({
    delayMs: (random.pick(shares) * roundTripMs) / 4,
    mbit: random.pick(bandwidths),
  });
  const ofNodes = nodeNamesOf(nodes).map((name) => [name, draw([0.5, 1, 1])] as const);
  return { ...Object.fromEntries(ofNodes), clients: draw([0, 0, 1]) };
}
