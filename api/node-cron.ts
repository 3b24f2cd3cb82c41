/** The entry `quorate/node-cron`: lets only one instance of a service run each tick of a scheduled job. See docs/guides/ADAPTERS.md. */
import "./wiring/text-globals.ts";
import { randomUUID } from "node:crypto";
import { QuorateError } from "#common/errors";
import type { EnsembleClient, Keyspace } from "#services/types/public-types";

/** The interface that node-cron calls before each tick. */
export interface RunCoordinator {
  /**
   * Returns whether this instance should run the tick.
   * @param key the job's name and the time of the tick.
   * @param ttlMs the minimum time for which the claim on the tick is kept, in milliseconds.
   * @throws QuorateError like `EnsembleClient.create`, except for PRECONDITION_FAILED.
   */
  shouldRun(key: string, ttlMs: number): Promise<boolean>;
}

/** How long a claim is kept. An instance whose clock lags by less than this still finds the claim, and skips the tick. */
const claimTtlMs = 24 * 3600 * 1000;
const maxAttempts = 3;

/**
 * Returns a coordinator that gives each tick to the first instance that claims it. If that instance dies, the tick is not repeated.
 * @example
 * cron.schedule("0 * * * *", job, { name: "report", distributed: true, runCoordinator: runCoordinator(client.ensemble("jobs")) });
 */
export function runCoordinator(ensemble: EnsembleClient | Keyspace): RunCoordinator {
  return {
    shouldRun: async (key, ttlMs) => {
      const name = `node-cron/${key}`;
      const claim = randomUUID();
      for (let attempt = 1; ; attempt += 1) {
        try {
          await ensemble.create(name, claim, { ttlMs: Math.max(ttlMs, claimTtlMs) });
          return true;
        } catch (error) {
          if (!(error instanceof QuorateError)) throw error;
          if (error.code === "PRECONDITION_FAILED") return false;
          if (error.code !== "UNKNOWN_OUTCOME") throw error;
          const entry = await ensemble.settle(name);
          if (entry !== undefined) return entry.value === claim;
          // No claim was stored, perhaps because the leader failed. Try again, or else no instance would run the tick.
          if (attempt === maxAttempts) throw error;
        }
      }
    },
  };
}
