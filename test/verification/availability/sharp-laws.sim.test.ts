/** The laws of availability fail for a cluster that is worse than docs/reference/GUARANTEES.md promises. */
import { expect, test, vi } from "vitest";
import { PeerHost } from "#services/consensus/peer-host";
import type { ClusterOptions } from "#simulation/cluster";
import { allowedElections } from "./bounds.mjs";
import { hungIdleLeader, plain } from "./hard-worlds.mjs";
import { brokenLaws } from "./laws.mjs";
import * as sources from "./sources.ts";
import { drawWorld } from "./worlds.mjs";

function withSettings(settings: NonNullable<ClusterOptions["settings"]>) {
  class Cluster extends sources.Cluster {
    constructor(options: ClusterOptions) {
      super({ ...options, settings });
    }
  }
  return { ...sources, Cluster };
}

test.each([1, 2, 3])("a failover that takes a second longer breaks a law (%i)", async (seed) => {
  const broken = await brokenLaws(withSettings({ followerTimeoutMs: 1500 }), { ...plain, seed });
  expect(broken).toContainEqual(expect.stringMatching(/^failover: no put succeeds/));
});

test.each([
  ["a busy", { ...plain, lastingFault: "leader's disk stalls" }, /^minority: .* lists are not served/],
  ["an idle", hungIdleLeader, /^minority: .* idle lists are not served/],
])("so does the leader of %s ensemble that stays although its disk hangs", async (_, world, breach) => {
  const isOutrun = vi.spyOn(PeerHost.prototype, "isOutrun").mockReturnValue(false);
  const broken = await brokenLaws(sources, world).finally(() => isOutrun.mockRestore());
  expect(broken).toContainEqual(expect.stringMatching(breach));
});

test("a node that takes over an ensemble may delay the idle one by that failover, but no longer", async () => {
  class Cluster extends sources.Cluster {
    constructor(options: ClusterOptions) {
      const isLost = ({ type, ensemble }) =>
        type === "request" && ensemble === "idle" && this.nowMs > 9500 && this.nowMs < 13_000;
      super({ ...options, recode: (batch) => ({ ...batch, messages: batch.messages.filter((one) => !isLost(one)) }) });
    }
  }
  const broken = await brokenLaws({ ...sources, Cluster }, { ...drawWorld(4_270_121), faults: [] });
  expect(broken).toContainEqual(expect.stringMatching(/^minority: .* idle gets are not served after "leader pauses"/));
});

test.each([
  ["one", /^count\/0\/0$/, []],
  ["two", /^count\/[02]\/0$/, [expect.stringMatching(/^calm: \d+ of \d+ transactions succeed/)]],
])("of a hundred calls, one may fail, but no more (%s)", async (_, lostKeys, breaches) => {
  class Cluster extends sources.Cluster {
    constructor(options: ClusterOptions) {
      const isLost = ({ type, key }) => type === "request" && lostKeys.test(key);
      super({ ...options, recode: (batch) => ({ ...batch, messages: batch.messages.filter((one) => !isLost(one)) }) });
    }
  }
  expect(await brokenLaws({ ...sources, Cluster }, { ...plain, features: ["transactions"] })).toEqual(breaches);
});

test("candidates without jitter need more elections than a run of many worlds allows", async () => {
  const counts: number[] = [];
  const count = (elections: number): number => counts.push(elections);
  const faults = Array.from({ length: 10 }, () => ({ kind: "leader pauses", ms: 3000 }));
  await brokenLaws(
    withSettings({ electionJitterMs: 1 }),
    { ...plain, isFormed: true, roundTripMs: 40, faults },
    undefined,
    count,
  );
  const mean = counts.reduce((sum, elections) => sum + elections) / counts.length;
  expect(500 * mean).toBeGreaterThan(allowedElections(500));
});
