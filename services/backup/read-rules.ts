/** Reads what a backup records of the access rules: the rules themselves, or only that its data was protected. */
import { QuorateError } from "#common/errors";
import { internalsOf } from "../cluster/client-internals.ts";
import type { BackupOptions, QuorateClient } from "../types/public-types.ts";
import { isRetryable } from "../rpc/call-errors.ts";
import type { BackupScope } from "./file-format.ts";
import type { Gaps } from "./gaps.ts";
import { type Job, repeat, step } from "./job.ts";

/** A backup that saves no rules waits only this long to learn whether there are any, so it does not depend on `root`. */
const probeTimeoutMs = 10_000;

/**
 * A backup of the whole cluster has the rules unless `access` is false, and one of named ensembles only if it is true.
 * @throws QuorateError if the rules are to be saved, and cannot be read.
 */
export async function readRules(
  client: QuorateClient,
  { access, ensembles = [], skipUnavailable }: Pick<BackupOptions, "access" | "ensembles" | "skipUnavailable">,
  gaps: Gaps,
  job: Job,
): Promise<Pick<BackupScope, "access" | "isProtected">> {
  const isSaved = access ?? ensembles.length === 0;
  const timeoutMs = isSaved ? job.timeoutMs : Math.min(job.timeoutMs, probeTimeoutMs);
  try {
    const rules = await repeat({ ...job, timeoutMs }, (call) => client.admin.access(call));
    if (isSaved) return { access: rules };
    return Object.keys(rules).length > 0 ? { isProtected: true } : {};
  } catch (cause) {
    if (!(cause instanceof QuorateError) || job.signal?.aborted === true) throw cause;
    if (cause.code === "FORBIDDEN" && (await step(job, (call) => internalsOf(client.admin).isOpen(call))))
      return isSaved ? { access: {} } : {};
    if (!isSaved) return { isProtected: true };
    if (skipUnavailable === true && isRetryable(cause)) {
      gaps.add("the backup lacks the cluster's access rules, which were unavailable");
      return { isProtected: true };
    }
    const advice = `No backup was written. To save everything but the rules, add ${job.wording.noAccess}`;
    throw new QuorateError(cause.code, `the access rules cannot be read: ${cause.message}. ${advice}`, { cause });
  }
}
