/** The error of `quorate simulate`: docs/reference/CLI.md. */
import { expect, it } from "vitest";
import { failureOf } from "#cli/simulate/failure";
import { exitCodeOf } from "#cli/terminal/output";
import type { Violation } from "#simulation/checkers/verdict";
import { Cluster } from "#simulation/cluster";
import { Waits } from "#simulation/workloads/waits";

const found = (judge: Violation["judge"]): Violation => ({ judge, what: "", atMs: 0 });

function outcomeOf(...runs: Violation[][]): [string, number] {
  const error = failureOf(runs.map((violations, seed) => ({ seed, violations })));
  return [error.code, exitCodeOf(error)];
}

it.each(["progress", "service", "convergence", "load"] as const)("a missed bound of %s is no corruption", (judge) => {
  expect(outcomeOf([found(judge)])).toEqual(["TIMEOUT", 1]);
  expect(outcomeOf([found(judge), found("durability")])).toEqual(["CORRUPT", 1]);
  expect(outcomeOf([found(judge)], [found("linearizability")])).toEqual(["CORRUPT", 1]);
});

it("nor is a wait in vain, although a wrong result under the same check is", async () => {
  const cluster = new Cluster({ seed: 1, nodes: 1 });
  await new Waits(cluster, "ring").until("nothing", () => false);
  expect([cluster.violations.length, ...outcomeOf(cluster.violations)]).toEqual([1, "TIMEOUT", 1]);
  expect(outcomeOf([found("ring")])).toEqual(["CORRUPT", 1]);
});
