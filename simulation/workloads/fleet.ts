/** The processes of an application that have one role. They die, pause and lose their connection, and are started again. */
import type { SimulatedClient } from "../cluster.ts";
import type { Fault } from "../faults.ts";
import type { SeededRandom } from "../random.ts";
import type { Stage } from "./stage.ts";

export interface FleetOptions {
  /** The role selects the faults that hit these processes. */
  readonly role: "worker" | "caller" | "gateway";
  readonly name: string;
  readonly size: number;
  /** Whether the processes keep running when the cluster is rebuilt. By default the operator restarts them. */
  readonly outlivesCluster?: boolean;
  /** The program of each process. */
  main(client: SimulatedClient, random: SeededRandom): Promise<unknown>;
}

const callMs = 2000;

export class Fleet {
  readonly #stage: Stage;
  readonly #options: FleetOptions;
  readonly #slots: (SimulatedClient | undefined)[];
  #starts = 0;
  #isStopped = false;

  constructor(stage: Stage, options: FleetOptions) {
    this.#stage = stage;
    this.#options = options;
    this.#slots = Array.from({ length: options.size }, () => undefined);
    stage.fleets.push(this);
    if (options.outlivesCluster !== true)
      stage.lossListeners.push({ began: (isRebuilt) => isRebuilt && this.stop(), ended: () => this.start() });
  }

  get running(): readonly SimulatedClient[] {
    return this.#slots.filter((client) => client !== undefined);
  }

  /** Starts the processes that are down. */
  start(): void {
    this.#isStopped = false;
    for (const slot of this.#slots.keys()) this.#start(slot);
  }

  stop(): void {
    this.#isStopped = true;
    for (const slot of this.#slots.keys()) this.#kill(slot);
  }

  /** Replaces each process at a random time within `forMs`, as a rolling deployment does. */
  roll(forMs: number, random: SeededRandom): void {
    for (const slot of this.#slots.keys()) this.#stage.after(random.below(forMs), () => this.#restart(slot, 0));
  }

  /** Applies a fault if it is for this role. Its `amount` selects one process, or most of them, or all. */
  inflict({ kind, amount, forMs }: Fault): void {
    const { role, size } = this.#options;
    const hits = [1, 1, 1, size - 1, size][amount % 5] ?? 1;
    for (let hit = 0; hit < hits; hit += 1) {
      const slot = (amount + hit) % size;
      const client = this.#slots[slot];
      if (client === undefined) continue;
      if (kind === `${role}Dies`) this.#restart(slot, forMs);
      else if (kind === `${role}Pauses`) {
        client.clock.pause();
        this.#stage.after(forMs, () => client.clock.resume());
      } else if (kind === `${role}IsCutOff`) {
        client.bus.setConnected(false);
        this.#stage.after(forMs, () => client.bus.setConnected(true));
      }
    }
  }

  #restart(slot: number, afterMs: number): void {
    this.#kill(slot);
    this.#stage.after(afterMs, () => this.#start(slot));
  }

  #start(slot: number): void {
    if (this.#isStopped || this.#slots[slot] !== undefined) return;
    const client = this.#stage.cluster.client(`${this.#options.name}${(this.#starts += 1)}`, callMs);
    this.#slots[slot] = client;
    this.#stage.run(client, () => this.#options.main(client, this.#stage.random(`process/${client.name}`)));
  }

  #kill(slot: number): void {
    this.#slots[slot]?.clock.kill();
    this.#slots[slot]?.bus.dropSubscriptions();
    this.#slots[slot] = undefined;
  }
}
