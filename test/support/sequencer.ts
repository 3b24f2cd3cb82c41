/** Starts the longest test files first, so that none of them runs alone at the end. A fresh clone has no recorded durations. */
import { BaseSequencer, type TestSpecification } from "vitest/node";

/** In descending order of duration within each project. */
const longest = [
  "test/procedures/nodes.e2e.test.ts",
  "test/cli/up.e2e.test.ts",
  "test/procedures/backups.e2e.test.ts",
  "test/visualizer/cluster.e2e.test.ts",
  "test/cli/simulate.e2e.test.ts",
  "test/acceptance/damage.e2e.test.ts",
  "test/acceptance/identity.e2e.test.ts",
  "test/acceptance/locks.e2e.test.ts",
  "test/planted/workloads.sim.test.ts",
  "test/planted/planted.sim.test.ts",
  "test/coverage/catalogue.sim.test.ts",
  "test/coverage/command.e2e.test.ts",
  "test/models/elections/explore.sim.test.ts",
  "test/simulation/run.sim.test.ts",
  "test/models/data/data-model.sim.test.ts",
  "test/services/storage/whole-store.sim.test.ts",
  "test/services/storage/flips.sim.test.ts",
  "test/services/features/locks/every-path.test.ts",
  "test/simulation/seeds.sim.test.ts",
  "test/planted/sample.sim.test.ts",
];

function rankOf({ moduleId }: TestSpecification): number {
  const index = longest.findIndex((path) => moduleId.endsWith(path));
  return index < 0 ? longest.length : index;
}

export class LongestFirst extends BaseSequencer {
  /** Projects stay contiguous, because a worker keeps its loaded modules only while its next file is of the same project. */
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const projects = [...new Set(sorted.map(({ project }) => project))];
    return sorted.toSorted(
      (a, b) => projects.indexOf(a.project) - projects.indexOf(b.project) || rankOf(a) - rankOf(b),
    );
  }
}
