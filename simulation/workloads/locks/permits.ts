/** Takes a semaphore or a shared lock, and checks that the holders at any time have no more than its permits. */
import type { Lock } from "#services/types/public-types";
import { homeTag, type SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import { count, pause, type Stage } from "../stage.ts";
import { lockTtlMs } from "./turns.ts";

/** A shared lock is checked as a semaphore of which a reader takes one permit, and a writer all. */
const permitsOf = { semaphore: 3, "shared lock": 1000 };

interface Holder {
  readonly kind: keyof typeof permitsOf;
  readonly weight: number;
  isHolding(): boolean;
}

export class Permits {
  readonly #stage: Stage;
  readonly #counts: Record<string, number>;
  #holders: Holder[] = [];

  constructor(stage: Stage, counts: Record<string, number>) {
    this.#stage = stage;
    this.#counts = counts;
  }

  /** Makes three claims at once, so that they compete even if no other process does. */
  async compete(client: SimulatedClient, random: SeededRandom): Promise<void> {
    const kind = random.pick(["semaphore", "shared lock"] as const);
    const name = `${homeTag}${kind}`;
    const permits = permitsOf[kind];
    const { ensemble } = client;
    const isSameEra = this.#stage.sameEra();
    const session = await ensemble.session({ ttlMs: lockTtlMs });
    const claim = async (): Promise<void> => {
      const weight = kind === "semaphore" ? random.between(1, permits) : random.pick([1, 1, permits]);
      const options = { session, ifAvailable: random.chance(0.2) };
      const lock: Lock | undefined = await (kind === "semaphore"
        ? ensemble.semaphore(name, permits).acquire({ ...options, weight })
        : ensemble.acquire(name, { ...options, mode: weight === 1 ? "shared" : "exclusive" }));
      if (lock === undefined) return;
      this.#granted({ kind, weight, isHolding: () => client.clock.isAlive && lock.isHeld && isSameEra() });
      await pause(client, random.below(400));
      await lock.release();
    };
    try {
      await Promise.all([claim(), claim(), claim()]);
    } finally {
      await session.end();
    }
  }

  #granted(holder: Holder): void {
    const { kind } = holder;
    count(this.#counts, `grants of a ${kind}`);
    this.#holders = [...this.#holders, holder].filter((one) => one.isHolding());
    const weights = this.#holders.filter((one) => one.kind === kind).map(({ weight }) => weight);
    if (weights.reduce((sum, weight) => sum + weight, 0) > permitsOf[kind])
      this.#stage.found("locks", `exclusion: the holders of a ${kind} have ${weights.join(" + ")} permits`);
  }
}
