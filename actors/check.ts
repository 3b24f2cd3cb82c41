/** Finds the stored actors that a changed machine could not continue. It changes nothing, and runs no effect. */
import { formatArgument } from "#services/rpc/arguments";
import { hasCode, mismatch } from "./errors.ts";
import { idOf } from "./keys.ts";
import { unlessExpired } from "./record.ts";
import type { Records } from "./records.ts";
import type { Code } from "./restore.ts";
import { Step } from "./step.ts";

const ignore = (): void => undefined;
const nowhere = { post: ignore, runInline: ignore, log: ignore };

/**
 * Yields each actor and child, with the reason if it does not fit.
 * @param code without a version, it has that of each actor, so that nothing is migrated.
 */
export async function* checkActors(
  records: Records,
  code: Pick<Code, "machine" | "migrate"> & { readonly version: number | undefined },
): AsyncGenerator<{ readonly id: string; readonly problem?: string }> {
  for (const prefix of [records.keys.roots, records.keys.children])
    for await (const { address, record } of records.list(prefix)) {
      const [id, now] = [idOf(address), records.clock.wall()];
      if (unlessExpired(record, now) === undefined) continue;
      // Nothing reads a finished child through its machine.
      if (record.src.length > 0 && record.status !== "active" && record.jobs.length === 0) continue;
      try {
        const version = code.version ?? record.version;
        const { actions } = new Step({ ...code, version, keepMs: 0 }, nowhere, address, record, now).machine
          .implementations;
        for (const job of record.jobs)
          if (job.kind === "action" && actions[job.name] === undefined)
            throw mismatch(address, record, `there is no action ${formatArgument(job.name)}`);
        yield { id };
      } catch (error) {
        if (!hasCode(error, "ACTOR_MISMATCH")) throw error;
        yield { id, problem: error.message };
      }
    }
}
