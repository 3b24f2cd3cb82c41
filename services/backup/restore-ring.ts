/** Writes the ring's entries of a backup into a cluster. */
import { QuorateError } from "#common/errors";
import type { QuorateClient } from "../types/public-types.ts";
import { RingBackupCalls } from "../ring/client/ring-backup.ts";
import type { RingLine } from "./file-format.ts";
import { type Job, repeat } from "./job.ts";

/**
 * A ring that is in use may have removed the tombstones of saved keys, which a restore would then bring back.
 * @throws QuorateError UNAVAILABLE if most nodes have not counted their keys.
 */
export function hasRingData(client: QuorateClient, job: Job): Promise<boolean> {
  return repeat(job, async (call) => {
    const { nodes, ring = {} } = await client.status(call);
    const reports = nodes.flatMap((node) => ring[node] ?? []);
    if (reports.some(({ keys }) => keys > 0)) return true;
    if (2 * reports.filter(({ state }) => state !== "loading" && state !== "disabled").length > nodes.length)
      return false;
    throw new QuorateError(
      "UNAVAILABLE",
      `too few nodes say whether the ring has data: nothing was written. Start them, or add ${job.wording.noRing}`,
    );
  });
}

/**
 * Writes an entry with its original stamp, so a repetition changes nothing.
 * @returns false if the ring has a newer write of the key, which stays.
 */
export async function restoreRingLine(client: QuorateClient, line: RingLine, job: Job): Promise<boolean> {
  const calls = RingBackupCalls.of(client);
  if (calls === undefined) throw new QuorateError("CONFIG", "this client cannot restore the ring");
  const {
    ring: [bucket, key],
    stamp,
    n,
  } = line;
  const value = line.value === null ? null : Buffer.from(line.value, "base64");
  const required = Math.floor(n / 2) + 1;
  const counts = { n, required, primaries: Math.min(required, n - 1) };
  let isWritten = true;
  await repeat(job, async () => {
    const result = await calls.request(
      { op: value === null ? "delete" : "put", bucket, key, value, stamp, ...counts },
      job.timeoutMs,
    );
    const reasons = (result?.replies ?? []).flatMap(({ body }) => (body.kind === "error" ? body.reason : []));
    isWritten = !reasons.includes("stale");
    if (result?.end === "met" || !isWritten) return;
    const { end = "timeout", message = "" } = result ?? {};
    const isFinal = end === "FORBIDDEN" || end === "INVALID_ARGUMENT" || end === "N_VAL_VIOLATION";
    const why = message || reasons.join(", ") || "too few vnodes have replied";
    throw new QuorateError(
      result?.noSpace === true ? "NO_SPACE" : isFinal ? end : "UNAVAILABLE",
      `writing ${JSON.stringify(line.ring)} to the ring failed: ${why}`,
    );
  }).catch((error: unknown) => {
    if (!(error instanceof QuorateError) || error.code !== "UNAVAILABLE") throw error;
    const advice = `Some replicas may have it. The restore of the ring is not finished: repeat it with ${job.wording.continue}`;
    throw new QuorateError("UNKNOWN_OUTCOME", `${error.message}. ${advice}`, { cause: error });
  });
  return isWritten;
}
