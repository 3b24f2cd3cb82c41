/** The workloads `gateway` and `locks`, which compete for one lock, and the proof that their checkers find bugs. */
import { afterEach, expect, it, vi } from "vitest";
import { handlers } from "#gateway/calls";
import { Dispatcher } from "#gateway/dispatcher";
import type { CallName } from "#gateway/schema";
import { LockOperations } from "#services/features/locks/lock-operations";
import { LockSessions } from "#services/features/locks/lock-sessions";
import { Locks } from "#services/features/locks/locks";
import { AccessControl } from "#services/node/access-control";
import type { SimulateOptions } from "#simulation/run";
import { sized } from "#test/support/short-run";
import { runAlone } from "./alone.ts";

afterEach(() => void vi.restoreAllMocks());

it.each(Array.from({ length: sized(3, 100) }, (_, index) => index + 1))("seed %i is clean", async (seed) => {
  const { violations, counts } = await runAlone("gateway", { seed, minutes: 0.1, workloads: ["gateway", "locks"] });
  expect(violations).toEqual([]);
  expect(counts["acquire: ok"]).toBeGreaterThan(0);
});

interface Bug {
  readonly workload: "gateway" | "locks";
  /** The search begins at this seed. */
  readonly options: SimulateOptions & { readonly seed: number };
  readonly finding: RegExp;
  plant(): unknown;
}

const { answer } = Dispatcher.prototype;

/** A bug in which one call of the gateway ignores a field of its request. */
function ignoring(call: CallName, field: string, finding: RegExp): Bug {
  const handle = handlers[call];
  const plant = (): unknown =>
    vi
      .spyOn(handlers, call)
      .mockImplementation((request: object, context) => handle({ ...request, [field]: undefined } as never, context));
  return { workload: "gateway", options: { seed: 1, minutes: 0.1 }, finding, plant };
}

const bugs: Record<string, Bug> = {
  "a commit ignores its guard": ignoring("commit", "guard", /^guard/),
  "a commit ignores its checks": ignoring("commit", "checks", /^commit/),
  "an addition ignores its idempotency key": ignoring("add", "once", /^addition/),
  "an event ignores its idempotency key": ignoring("actor-send", "once", /^actor/),
  "a node ignores the access rules": {
    workload: "locks",
    options: { seed: 1, minutes: 0.05, drawsWorld: true },
    finding: /^rights/,
    plant: () => vi.spyOn(AccessControl.prototype, "forbids").mockReturnValue(null),
  },
  "a handover leaves out the live sessions": {
    workload: "locks",
    options: { seed: 2, minutes: 0.1, nemesis: ["handovers"] },
    finding: /^exclusion/,
    plant: () => vi.spyOn(LockSessions.prototype, "ages").mockReturnValue({ silentMs: 1e6, listed: [] }),
  },
  "a handover gives each session its full TTL": {
    workload: "locks",
    options: { seed: 9, minutes: 0.3, nemesis: ["handovers", "callerDies"] },
    finding: /^idle/,
    plant: () => vi.spyOn(LockOperations.prototype, "handOver").mockReturnValue(),
  },
  "the leader accepts every guard": {
    workload: "gateway",
    options: { seed: 1, minutes: 0.1 },
    finding: /^guard/,
    plant: () => vi.spyOn(Locks.prototype, "isHeldBy").mockReturnValue(true),
  },
  "a gateway keeps the grant of a dead caller": {
    workload: "gateway",
    options: { seed: 4, minutes: 0.2, nemesis: ["callerDies"] },
    finding: /^idle/,
    plant: () =>
      vi.spyOn(Dispatcher.prototype, "answer").mockImplementation(async function (this: Dispatcher, ...request) {
        return { body: (await answer.apply(this, request)).body };
      }),
  },
};

it.each(Object.entries(bugs))("a seed fails if, and only if, %s", async (_, { workload, options, finding, plant }) => {
  plant();
  let [seed, found] = [options.seed - 1, ""];
  while (found === "" && seed < options.seed + 60) {
    seed += 1;
    found = (await runAlone(workload, { ...options, seed })).violations[0]?.what ?? "";
    vi.clearAllMocks();
  }
  expect(found).toMatch(finding);
  vi.restoreAllMocks();
  expect((await runAlone(workload, { ...options, seed })).violations).toEqual([]);
});
