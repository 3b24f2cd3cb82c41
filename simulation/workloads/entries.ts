/** A client that creates and deletes entries of one ensemble, and the checker that finds each acknowledged write afterwards. */
import type { EnsembleName } from "#protocol/identifiers";
import type { EnsembleClient } from "#services/types/public-types";
import { type Cluster, ensembleName, type SimulatedClient } from "../cluster.ts";
import type { SeededRandom } from "../random.ts";
import type { Loss, Stage } from "./stage.ts";

const callMs = 2000;
const prefix = "e/";

export class EntryHistory {
  readonly #cluster: Cluster;
  readonly #ensemble: EnsembleName;
  readonly #stage: Stage;
  readonly #client: () => SimulatedClient;
  /** Whether each key must exist. A key is left out while the outcome of its last write is unknown. */
  readonly #expected = new Map<string, boolean>();
  #keys = 0;
  #open = 0;
  #isRunning = false;

  constructor(stage: Stage, ensemble: EnsembleName) {
    this.#stage = stage;
    this.#cluster = stage.cluster;
    this.#ensemble = ensemble;
    this.#client = stage.lastingClient(`client-of-${ensemble}`, callMs);
    stage.lossListeners.push({
      began: (isRebuilt) => isRebuilt && (this.#open = 0),
      ended: (loss) => this.#excuse(loss),
    });
  }

  #excuse({ keys }: Loss): void {
    for (const key of this.#expected.keys()) {
      const holder = this.#ensemble === ensembleName ? this.#cluster.shardOf(key) : this.#ensemble;
      if (keys.has(`${holder}/${key}`)) this.#expected.delete(key);
    }
  }

  get isIdle(): boolean {
    return this.#open === 0;
  }

  /** The number of keys whose last write was acknowledged. */
  get acknowledged(): number {
    return this.#expected.size;
  }

  /** The keys that certainly exist. */
  get present(): readonly string[] {
    return [...this.#expected].flatMap(([key, exists]) => (exists ? key : []));
  }

  /** Writes new entries, whose values are their keys, padded to `bytes`. */
  create(count: number, bytes = 0): void {
    for (let left = count; left > 0; left -= 1) {
      const key = `${prefix}${(this.#keys += 1)}`;
      this.#call((store) => store.put(key, key.padEnd(bytes)).then(() => this.#expected.set(key, true)));
    }
  }

  start(random: SeededRandom, meanMs: number): void {
    const next = (): void => {
      if (!this.#isRunning) return;
      const key = `${prefix}${random.between(1, this.#keys)}`;
      if (random.chance(0.7) || this.#expected.get(key) !== true) this.create(1);
      else {
        this.#expected.delete(key);
        this.#call((store) => store.delete(key).then(() => this.#expected.set(key, false)));
      }
      this.#cluster.time.after(random.exponential(meanMs) * 1000, next);
    };
    this.#isRunning = true;
    next();
  }

  stop(): void {
    this.#isRunning = false;
  }

  /** Compares a list of the ensemble with the acknowledged writes. The history is idle again when that is done. */
  judge(): void {
    const violate = (what: string): void =>
      this.#cluster.violate({ judge: "durability", what: `${this.#ensemble}: ${what}`, atMs: this.#cluster.nowMs });
    const compare = async (store: EnsembleClient<string>): Promise<void> => {
      const entries = await store.list({ prefix }, { timeoutMs: 30_000 }).toArray();
      const found = new Map(entries.map(({ key, value }) => [key, value.trimEnd()]));
      for (const [key, exists] of this.#expected)
        if (found.get(key) !== (exists ? key : undefined)) violate(`${key} ${exists ? "is lost" : "has returned"}`);
    };
    this.#call((store) => compare(store).catch((error: unknown) => violate(String(error))));
  }

  #call(call: (store: EnsembleClient<string>) => Promise<unknown>): void {
    // A write into the empty ensemble would make the restore refuse it.
    if (this.#stage.isLosing) return;
    const { api, clock, ensemble } = this.#client();
    const end = (): void => void (this.#open -= 1);
    this.#open += 1;
    clock.enter(
      () => void call(this.#ensemble === ensembleName ? ensemble : api.ensemble(this.#ensemble)).then(end, end),
    );
  }
}
