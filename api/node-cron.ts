/**
 * The package's entry `quorate/node-cron`: of several instances of a service, one runs each tick of a job. docs/LOCKS.md describes it.
 *
 *     cron.schedule("0 * * * *", job, { name: "report", distributed: true, runCoordinator: runCoordinator(client.ensemble("jobs")) })
 */
import { randomUUID } from "node:crypto";
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleClient } from "#machines/protocol/public-types";

/** What node-cron asks before each tick. */
export interface RunCoordinator {
  /** @param key the job's name and the time of the tick. */
  shouldRun(key: string, ttlMs: number): Promise<boolean>;
}

/** An instance whose clock is late by less than this finds out that the tick has been run. */
const claimTtlMs = 24 * 3600 * 1000;
const maxAttempts = 3;

/** The first instance that claims a tick runs it. If that instance is killed meanwhile, nobody runs this tick again. */
export function runCoordinator(ensemble: EnsembleClient): RunCoordinator {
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
          // The claims of all instances may have been lost with a leader.
          if (attempt === maxAttempts) throw error;
        }
      }
    },
  };
}
