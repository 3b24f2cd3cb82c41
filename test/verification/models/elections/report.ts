/** Formats the result of the election model as text. */
import { describeViolation, verdictOf } from "../search/report.ts";
import type { Exploration, ExploreOptions } from "./explore.ts";

function describeBounds(options: ExploreOptions): string {
  const { epochs, inFlight, crashes, stepDowns, damages } = options;
  const network =
    inFlight === 0
      ? "any number of messages in flight, lost, repeated and reordered"
      : `at most ${inFlight} messages in flight, lost and reordered`;
  const rest = [`${crashes} crashes`, `${stepDowns} step-downs`, `${damages} damaged trees`];
  return `3 peers, epochs to ${epochs}, ${network}, ${rest.join(", ")}`;
}

export function describeExploration(options: ExploreOptions, result: Exploration, seconds: number): string {
  const hitRate = (100 * result.hits) / Math.max(1, result.hits + result.steps);
  const lines = [
    `bounds       ${describeBounds(options)}`,
    `states       ${result.states} (${result.heads} combinations of the peers alone; ${result.replaced} covered by larger ones)`,
    `transitions  ${result.transitions} (${result.aboveEpochs} above the epoch bound, not followed; ${result.overflows} overflows)`,
    `chart steps  ${result.steps} computed, ${result.hits} known already (${hitRate.toFixed(3)} %)`,
    `met          ${result.peerStates} states of a peer, ${result.packets} messages, at most ${result.maxInFlight} in flight`,
    `depth        ${result.depth}`,
    `cost         ${seconds.toFixed(1)} s, ${Math.round(result.bytes / 2 ** 20)} MiB of states`,
    `result       ${verdictOf(result)}`,
  ];
  return result.violation === null ? lines.join("\n") : [...lines, "", describeViolation(result.violation)].join("\n");
}
