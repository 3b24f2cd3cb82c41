/**
 * The workload `locks`: processes take turns with a lock, share a semaphore and a shared lock, and add to counters. They
 * die, pause or are cut off at any point. Some runs have access rules.
 */
import type { SimulatedClient } from "../../cluster.ts";
import { allFaultKinds, type Fault } from "../../faults.ts";
import type { SeededRandom } from "../../random.ts";
import { planApplicationFaults } from "../draws.ts";
import { Fleet } from "../fleet.ts";
import { codeOf, count, pause, skewWall, type Stage } from "../stage.ts";
import type { Workload, WorkloadKind } from "../workload.ts";
import type { Add } from "./additions.ts";
import { setRules, startGuest } from "./guest.ts";
import { reuseCounters } from "./lives.ts";
import { Permits } from "./permits.ts";
import { lockName, lockTtlMs } from "./turns.ts";

export const locks: WorkloadKind = {
  brings: ["callerDies", "callerPauses", "callerIsCutOff", "handovers"],
  tolerates: allFaultKinds,
  plan: planApplicationFaults,
  create: (stage) => new Locks(stage),
};

class Locks implements Workload {
  readonly counts: Record<string, number> = {};
  readonly #stage: Stage;
  readonly #fleet: Fleet;
  readonly #permits: Permits;
  /** The processes that have held the lock since the faults ended. */
  readonly #served = new Set<SimulatedClient>();

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#permits = new Permits(stage, this.counts);
    const main = async (client: SimulatedClient, random: SeededRandom): Promise<void> => {
      skewWall(client, stage.seed);
      stage.run(client, () => reuseCounters(stage, client, stage.random(`lives/${client.name}`), this.counts));
      stage.run(client, () => this.#share(client, stage.random(`shares/${client.name}`)));
      for (; ; await pause(client, 20 + random.below(600))) await this.#takeTurn(client, random).catch(codeOf);
    };
    this.#fleet = new Fleet(stage, { role: "caller", name: "holder", size: 2, main });
  }

  async setUp(): Promise<void> {
    if (this.#stage.setup.hasAccessRules === true) await setRules(this.#stage);
  }

  begin(): void {
    if (this.#stage.setup.hasAccessRules === true) startGuest(this.#stage, this.counts);
    this.#fleet.start();
  }

  /** The leader hands over more often than a session's TTL. */
  inflict({ kind, forMs }: Fault): void {
    const stage = this.#stage;
    if (kind !== "handovers") return;
    for (let atMs = 0; atMs < forMs; atMs += lockTtlMs / 2)
      stage.after(atMs, () => stage.isLosing || stage.nemesis.operator.stepDown(stage.cluster.home));
  }

  async finish(): Promise<void> {
    const { cluster, withinMs } = this.#stage;
    const unserved = (): SimulatedClient | undefined => this.#fleet.running.find((client) => !this.#served.has(client));
    await cluster.runUntil(cluster.nowMs + 2 * withinMs, () => unserved() === undefined);
    if (unserved() !== undefined) this.#stage.missed("locks", `progress: ${unserved()?.name} never gets the lock`);
    this.#fleet.stop();
  }

  async #share(client: SimulatedClient, random: SeededRandom): Promise<void> {
    const add: Add = (name, amount, options) => client.ensemble.counter(name).add(amount, options).catch(codeOf);
    for (; !this.#stage.isHealed; await pause(client, 20 + random.exponential(2000))) {
      await this.#stage.additions.perform(add, random);
      count(this.counts, "additions");
      await this.#permits.compete(client, random).catch(codeOf);
    }
  }

  async #takeTurn(client: SimulatedClient, random: SeededRandom): Promise<void> {
    const stage = this.#stage;
    const session = await client.ensemble.session({ ttlMs: lockTtlMs, timeoutMs: 10 * lockTtlMs });
    const openedMs = stage.cluster.nowMs;
    try {
      const granted = stage.turns.request(client);
      const lock = await client.ensemble.acquire(lockName, { session });
      granted({ token: lock.fencingToken, isHeld: () => lock.isHeld });
      count(this.counts, "turns");
      if (stage.isHealed) this.#served.add(client);
      await pause(client, random.below(500));
      const written = stage.turns.guard(lock.fencingToken);
      await client.ensemble.put(lockName, client.name, { guard: lock }).then(written);
      await lock.release();
    } finally {
      if (session.signal.aborted && stage.isCalmSince(openedMs))
        stage.found("locks", `lost: ${client.name} loses a session that it opened after the last fault`);
      await session.end();
    }
  }
}
