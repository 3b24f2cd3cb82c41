import type { Attempt } from "#services/storage/lock/host-lock";

/** Returns how an attempt to take a lock has ended. */
export async function outcomeOf(attempt: Promise<Attempt>): Promise<string> {
  const result = await attempt;
  return typeof result === "string" ? result : result().then(() => "free");
}
