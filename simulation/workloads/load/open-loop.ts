/** Callers that do not wait for each other: each call begins at its own time, however many are still open. */
import type { SimulatedClient } from "../../cluster.ts";
import { codeOf, type Stage } from "../stage.ts";

export interface Offer {
  readonly perSecond: number;
  readonly forMs: number;
  call(number: number): Promise<unknown>;
}

export interface Served {
  readonly calls: number;
  readonly successes: number;
  /** The successes a second in the last third of the time, when the queues have had time to fill. */
  readonly latePerSecond: number;
}

/** The timeout of each call. */
export const callMs = 3000;

/** Offers a load, and lets time pass until its last call has ended. */
export async function offer(stage: Stage, client: SimulatedClient, { perSecond, forMs, call }: Offer): Promise<Served> {
  const { cluster } = stage;
  const endMs = cluster.nowMs + forMs;
  const calls = Math.ceil((perSecond * forMs) / 1000);
  const successesMs: number[] = [];
  let ended = 0;
  const perform = async (number: number): Promise<void> => {
    await call(number).then(() => successesMs.push(cluster.nowMs), codeOf);
    ended += 1;
  };
  for (let number = 0; number < calls; number += 1)
    stage.after((number * 1000) / perSecond, () => stage.run(client, () => perform(number)));
  await cluster.runUntil(endMs + 2 * callMs, () => ended === calls);
  const late = successesMs.filter((atMs) => atMs > endMs - forMs / 3 && atMs <= endMs);
  return { calls, successes: successesMs.length, latePerSecond: (late.length * 3000) / forMs };
}
