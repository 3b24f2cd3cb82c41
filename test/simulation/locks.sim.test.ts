/**
 * Locks while nodes crash, networks split, clients stand still and disappear: of all that were ever granted, at most one exclusive lock says
 * that it is held. Rules L1 to L8 of docs/reference/GUARANTEES.md.
 */
import "#services/features/locks/client/locks";
import { expect, it } from "vitest";
import type { Lock } from "#services/types/public-types";
import type { SimulatedClient } from "#simulation/cluster";
import { calmDisk } from "#simulation/disk";
import { calmNetwork } from "#simulation/network";
import { streamOf } from "#simulation/random";
import { type Schedule, simulate } from "#simulation/run";
import { sized } from "#test/support/short-run";
import { Script } from "../verification/planted/script.ts";
import { Story } from "../verification/scenarios/story.ts";

const seeds = Number(process.env["QUORATE_SEEDS"] ?? sized(3, 6));

interface World {
  readonly story: Story;
  readonly granted: Lock[];
  readonly faults: string[];
}

const pause = ({ clock }: SimulatedClient, ms: number): Promise<void> =>
  new Promise((resolve) => void clock.setTimer(resolve, ms));

/** Takes the lock again and again, and holds it for a while. */
async function work({ story, granted, faults }: World, client: SimulatedClient, seed: string): Promise<void> {
  const random = streamOf(seed, client.name);
  while (client.clock.isAlive) {
    const lock = await client.ensemble.acquire("job").catch(() => undefined);
    if (lock === undefined) continue;
    // What was granted is told later: a lock can be lost before its client hears of it.
    if (!lock.isHeld) continue;
    for (const other of granted)
      if (other.isHeld)
        faults.push(`${other.fencingToken} is held at ${story.nowMs} while ${lock.fencingToken} is granted`);
    const newest = granted.at(-1)?.fencingToken ?? 0n;
    if (lock.fencingToken <= newest) faults.push(`${lock.fencingToken} comes after ${newest}`);
    granted.push(lock);
    await pause(client, random.below(400));
    await lock.release().catch(() => undefined);
    await pause(client, random.below(200));
  }
}

async function run(seed: string): Promise<World> {
  const story = new Story(seed);
  const script = new Script(story.cluster);
  const random = streamOf(seed, "faults");
  const world: World = { story, granted: [], faults: [] };
  await story.leader();
  const clients = Array.from({ length: 5 }, () => story.client().client);
  for (const client of clients) void work(world, client, seed);
  for (let turn = 0; turn < 30; turn += 1) {
    await story.wait(300 + random.below(1500));
    const node = random.pick(story.cluster.nodeNames);
    const client = random.pick(clients);
    const act = random.pick(["crash", "isolate", "mend", "pause", "pause", "nothing"] as const);
    if (act === "crash" && story.stateOf(node) !== "down") {
      story.cluster.crash(node);
      await story.wait(random.below(1500));
      story.cluster.start(node);
    } else if (act === "isolate") script.isolate(node);
    else if (act === "mend") script.heal();
    else if (act === "pause" && !client.clock.isPaused) {
      client.clock.pause(random.pick(["pause", "suspend"]));
      const forMs = random.pick([500, 5000, 15_000]);
      script.after(forMs, () => client.clock.resume());
    }
  }
  script.heal();
  const before = world.granted.length;
  await story.wait(30_000);
  if (world.granted.length <= before) world.faults.push("nobody gets the lock any more");
  return world;
}

it(
  `${seeds} seeds: an exclusive lock has one holder, and never stays with one that is gone`,
  { timeout: 600_000 },
  async () => {
    let all = 0;
    for (let seed = 0; seed < seeds; seed += 1) {
      const { story, granted, faults } = await run(`locks ${seed}`);
      expect([faults, story.cluster.violations], `seed ${seed}`).toEqual([[], []]);
      all += granted.length;
    }
    expect(all).toBeGreaterThan(20 * seeds);
  },
);

/** This is the schedule of seed 4910759, reduced to the fault that made it fail. What a seed draws can change. */
it("a node that restarts with short timeouts deposes no leader, so a dead holder's lock ends", async () => {
  const members = ["n1", "n2", "n3", "n4", "n5"];
  const slow = { tickMs: 200, followerTimeoutMs: 800, leaseMs: 783, quorumTimeoutMs: 1500, electionJitterMs: 25 };
  const fast = { tickMs: 40, followerTimeoutMs: 160, leaseMs: 120, quorumTimeoutMs: 120, electionJitterMs: 60 };
  const schedule: Schedule = {
    setup: {
      ...{ nodes: 5, firstMembers: members, members, clients: 1, sharers: 3, keys: ["k0"], endMs: 6300 },
      settings: { ...slow, restartMaxMs: 2000, requestTimeoutMs: 5000, directoryAgeMs: 800 },
      nodeSettings: {},
      network: calmNetwork,
      disk: calmDisk,
      variesStores: true,
    },
    faults: [
      {
        id: 2,
        kind: "settings",
        atMs: 2869,
        forMs: 656,
        nodes: ["n4"],
        amount: 0,
        settings: { ...fast, probeDelayMs: 40 },
      },
    ],
    operations: [],
  };
  const { violations, stats } = await simulate({ seed: "4910759", fixed: true, schedule });
  expect(violations).toEqual([]);
  expect(stats.faults.settings).toBe(1);
  expect(stats.epochs).toBeLessThan(5);
});
