/** Which crashes excuse an ensemble that has a quorum and does not serve. Source: docs/internals/SIMULATOR.md. */
import { expect, it } from "vitest";
import { ServiceChecker } from "#simulation/checkers/service";

/** Returns when the checker first reports an ensemble that never serves, if a node crashes after 6 s. */
function reportedAtMs(led: readonly string[]): number | undefined {
  let nowMs = 0;
  const times: number[] = [];
  const checker = new ServiceChecker({
    ensembles: () => ["demo"],
    nowMs: () => nowMs,
    hasQuorum: () => true,
    isServed: () => false,
    describe: () => "",
    found: ({ atMs }) => void times.push(atMs),
  });
  for (; nowMs <= 20_000; nowMs += 1000) {
    if (nowMs === 6000) checker.crashed(led);
    checker.poll();
  }
  return times[0];
}

it("counts anew after the crash of the elected leader, and after no other", () => {
  expect({
    leader: reportedAtMs(["demo"]),
    follower: reportedAtMs([]),
    leaderOfAnother: reportedAtMs(["other"]),
  }).toEqual({ leader: 17_000, follower: 11_000, leaderOfAnother: 11_000 });
});
