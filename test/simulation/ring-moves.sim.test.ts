/** docs/reference/RING_RULES.md in the simulator: no key is lost or returns, and the replicas converge. Each planted bug shows that a checker would notice. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { optionsOf } from "#api/simulation-seed";
import { Handoff } from "#services/ring/handoff/handoff";
import { Handoffs } from "#services/ring/handoff/handoffs";
import { NodeCalls } from "#services/ring/handoff/node-calls";
import { Pass } from "#services/ring/handoff/pass";
import { Replica } from "#services/ring/replica/replica";
import { SumTree } from "#services/ring/replica/sum-tree";
import { RequestSupervisor } from "#services/ring/requests";
import { type FaultKind, procedures } from "#simulation/faults";
import { simulate } from "#simulation/run";
import { sized } from "#test/support/short-run";
import { runAlone } from "./alone.ts";

afterEach(() => void vi.restoreAllMocks());

describe("a ring whose nodes change", () => {
  it.each(procedures.handoff)("keeps every key through %s", { timeout: 600_000 }, async (event) => {
    for (let seed = 1; seed <= sized(1, 10); seed += 1) {
      const { violations, counts } = await runAlone("handoff", { seed: `${event} ${seed}`, nemesis: [event] });
      expect(violations).toEqual([]);
      expect(counts["acknowledged"]).toBeGreaterThan(10);
    }
  });
});

/** Replaces a method by one that gets the original. */
function wrap<T extends object, K extends keyof T>(prototype: T, name: K, make: (original: T[K]) => T[K]): void {
  const planted = make(prototype[name]);
  vi.spyOn(prototype as Record<string, () => unknown>, name as string).mockImplementation(planted as () => unknown);
}

interface PlantedBug {
  readonly bug: string;
  readonly judge: string;
  readonly events: readonly FaultKind[];
  /** The search starts at a seed that is known to catch the bug. */
  readonly seed: number;
  readonly plant: () => void;
}

const bugs: readonly PlantedBug[] = [
  {
    ...{ bug: "requests ignore the former owners during a move", judge: "ring-lost", events: ["ringJoin"], seed: 25 },
    plant: () =>
      wrap(
        RequestSupervisor.prototype,
        "begin",
        (begin) =>
          function (this: RequestSupervisor, request, plan, ...rest) {
            begin.call(this, request, { ...plan, former: undefined }, ...rest);
          },
      ),
  },
  {
    ...{
      bug: "a handoff ends before it has sent anything",
      judge: "ring-convergence",
      events: ["ringRemove"],
      seed: 4,
    },
    plant: () => void vi.spyOn(Pass.prototype, "step").mockResolvedValue(null),
  },
  {
    ...{ bug: "a handoff skips a part of a large range", judge: "ring-convergence", events: ["ringJoin"], seed: 19 },
    plant: () =>
      wrap(
        SumTree.prototype,
        "entriesIn",
        (entriesIn) =>
          function (this: SumTree, span) {
            return span.from === 128 && span.to === 256 ? 0 : entriesIn.call(this, span);
          },
      ),
  },
  {
    ...{ bug: "a node with a lost disk counts as a replica", judge: "ring-lost", events: ["lostRing"], seed: 19 },
    plant: () => void vi.spyOn(Handoffs.prototype, "isIncomplete", "get").mockReturnValue(false),
  },
  {
    ...{ bug: "a node acknowledges before its fsync", judge: "ring-lost", events: ["blackout"], seed: 28 },
    plant: () => void vi.spyOn(Replica.prototype, "whenDurable").mockImplementation((callback) => callback(true)),
  },
  {
    ...{ bug: "tombstones are reaped while a node is away", judge: "ring-returned", events: ["ringOutage"], seed: 20 },
    plant: () =>
      wrap(
        NodeCalls.prototype,
        "ask",
        (ask) =>
          function (this: NodeCalls, node, view, question) {
            const asked = question();
            const isReaping =
              asked.kind === "forget" || (asked.kind === "store" && asked.entries.every(({ value }) => value === null));
            const answer = ask.call(this, node, view, question);
            return isReaping ? answer.catch(() => []) : answer;
          },
      ),
  },
  {
    ...{ bug: "a restarted node is given nothing", judge: "ring-convergence", events: ["lostRing"], seed: 6 },
    plant: () =>
      void vi.spyOn(Handoff.prototype, "restart").mockImplementation(function (this: Handoff) {
        this.sync();
      }),
  },
  {
    ...{ bug: "former owners keep their entries", judge: "ring-convergence", events: ["ringJoin"], seed: 1 },
    plant: () => void vi.spyOn(Replica.prototype, "removeIf").mockReturnValue(),
  },
];

describe("the ring's checkers", () => {
  it.each(bugs)("notice that $bug", { timeout: 1_200_000 }, async ({ judge, events, seed: first, plant }) => {
    plant();
    let caught: number | undefined;
    for (let seed = first; caught === undefined && seed < first + 60; seed += 1) {
      const { violations } = await runAlone("handoff", { seed, nemesis: events, store: "pinned" });
      if (violations.some((violation) => violation.judge === judge)) caught = seed;
      vi.clearAllMocks();
    }
    expect(caught).toBeDefined();
  });
});

it.each([1078, 1180])("seed %i ends once the network that kept deposing the leaders is calm", async (seed) => {
  const { violations, stats } = await simulate(optionsOf(seed, { minutes: [0.05], nodes: [3] }));
  expect(violations).toEqual([]);
  expect(stats.simulatedMs).toBeGreaterThan(60_000);
});
