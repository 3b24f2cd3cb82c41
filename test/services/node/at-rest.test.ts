/** What many ensembles cost a node while nobody asks for anything. Source: docs/reference/PERFORMANCE.md. */
import { expect, it } from "vitest";
import { initialFact } from "#protocol/consensus/fact";
import { ensembleNamed, newCluster } from "#protocol/cluster/cluster-state";
import { reportOf } from "#services/cluster/manager/membership";
import { pauseUntilTick } from "#services/consensus/ticks";
import { formed } from "../cluster/manager/formed.ts";

const three = ["n1", "n2", "n3"];
it("the next tick is at a multiple of the pause, and not too near", () => {
  expect([0, 1, 60, 75].map((now) => now + pauseUntilTick(now, 100))).toEqual([100, 100, 100, 100]);
  // A timer that fires early does not fire again at once.
  expect([75.1, 99.9, 100].map((now) => now + pauseUntilTick(now, 100))).toEqual([200, 200, 200]);
});

it("leaders report what their cluster does not know, and nothing else", () => {
  const state = newCluster("demo-1", [{ name: "n1", instance: "x" }]);
  const [root] = state.ensembles;
  const fact = { ...initialFact(["n1"]), epoch: 2, seq: 3 };
  const placement = { ensemble: "root", leader: "n1", fact };
  const report = reportOf(state, [placement]);
  expect(report).not.toBeNull();
  const info = report === null ? undefined : ensembleNamed(report, "root");
  expect(info).toEqual({ ...root, leader: "n1", vsn: { epoch: 2, seq: 3 }, views: [["n1"]] });
  const told = { ...state, ensembles: [{ ...root, ...info, views: [["n1"]] }] } as typeof state;
  expect(reportOf(told, [placement])).toBeNull();
  for (const news of [
    { ...fact, seq: 4 },
    { ...fact, views: [["n2"]] },
  ])
    expect(reportOf(told, [{ ...placement, fact: news }])?.ensembles).toHaveLength(1);
  expect(reportOf(told, [{ ...placement, leader: "n2" }])?.ensembles).toHaveLength(1);
  const pending = { vsn: { epoch: 2, seq: 3 }, views: [["n1", "n2"]] };
  expect(reportOf(told, [{ ...placement, fact: { ...fact, pending } }])?.pending).toHaveLength(1);
  const knows = (leader: string, views = [["n1", "n2"]]) =>
    reportOf(told, [], [{ ensemble: "root", context: { leader, fact: { ...fact, leader: "n1", views } } }])?.pending;
  expect(knows("")).toEqual([{ name: "root", vsn: { epoch: 2, seq: 4 }, views: [["n1", "n2"]] }]);
  expect([knows("n1"), knows("", [["n1"]])]).toEqual([undefined, undefined]);
});

it("a manager is told nothing of its peers while nothing changes", async () => {
  const cluster = await formed(three, undefined, true);
  const records = () => [...cluster.members.values()].flatMap(({ trace }) => trace.splice(0));
  await cluster.clock.advance(3000);
  records();
  await cluster.clock.advance(3000);
  const reports = records().filter(({ machine, event }) => machine === "manager" && event === "reported");
  expect(reports).toEqual([]);
});
