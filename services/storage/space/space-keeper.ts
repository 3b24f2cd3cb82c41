/** Measures a node's disk periodically, keeps its ballast, and makes its stores free their garbage while the disk is nearly full. */
import type { Clock, Log, Storage } from "#protocol/ports";
import { Housekeeping } from "../../runtime/housekeeping.ts";
import type { Ballast } from "./ballast.ts";
import type { DiskSpace } from "./disk-space.ts";

export interface SpaceKeeperOptions {
  readonly space: DiskSpace;
  readonly ballast: Ballast;
  readonly stores: readonly Partial<Pick<Storage, "reclaim">>[];
  readonly clock: Clock;
  readonly log: Log;
  readonly housekeeping?: Housekeeping;
}

/** After the stores have freed space, they rest for as long as that took, and at least for this long. */
const minRestMs = 500;

export class SpaceKeeper {
  readonly #options: SpaceKeeperOptions;
  #endChore: (() => void) | undefined;
  #adjusting: Promise<void> | undefined;
  #restsUntilMs = 0;

  constructor(options: SpaceKeeperOptions) {
    this.#options = options;
  }

  start(): void {
    const { space, clock, housekeeping = new Housekeeping(clock) } = this.#options;
    this.#endChore = housekeeping.add(() => {
      this.#tick();
      return space.isTight ? "urgent" : "calm";
    });
    this.#tick();
  }

  #tick(): void {
    const { space, clock } = this.#options;
    space.tick();
    this.#adjusting ??= this.#adjustBallast().finally(() => (this.#adjusting = undefined));
    if (space.isTight && clock.now() >= this.#restsUntilMs) void this.#reclaim();
  }

  /** Resolves when the ballast is left alone. A store ends its own work when it closes. */
  async stop(): Promise<void> {
    this.#endChore?.();
    await this.#adjusting;
  }

  async #adjustBallast(): Promise<void> {
    const { ballast, log } = this.#options;
    try {
      await ballast.dropIfNeeded();
      await ballast.restoreIfPossible();
    } catch (error) {
      // A disk that refuses this write fails the store too, and the node reports that.
      log.write("debug", "the ballast could not be changed", { error: String(error) });
    }
  }

  /** The stores take turns, because each compaction needs temporary space. */
  async #reclaim(): Promise<void> {
    const { stores, clock, log } = this.#options;
    const sinceMs = clock.now();
    this.#restsUntilMs = Infinity;
    for (const store of stores)
      await store.reclaim?.().catch((error: unknown) => {
        log.write("warn", "disk space could not be freed", { error: String(error) });
      });
    this.#restsUntilMs = clock.now() + Math.max(minRestMs, clock.now() - sinceMs);
  }
}
