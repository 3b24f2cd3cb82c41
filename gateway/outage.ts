/**
 * A time in which a gateway cannot serve although others may: its clients belong to a lost cluster, or cannot connect.
 * It ends when a new client finds exactly one cluster.
 */
import type { QuorateError } from "#common/errors";
import { anyUser } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import { internalsOf } from "#services/cluster/client-internals";
import { LongCall } from "#services/rpc/timeouts/long-call";
import type { QuorateClient } from "#services/types/public-types";

/** The time that the nodes get to answer a probe, and the pause between two probes. */
export const probeMs = 1000;

export interface OutagePorts {
  readonly connect: (user: string) => Promise<QuorateClient>;
  readonly clock: Clock;
}

/** Whether a client that has failed with this error may never work again. */
export function endsClient({ code }: QuorateError): boolean {
  return code === "SPLIT_CLUSTER" || code === "CLOSED";
}

/** Resolves when the outage has ended, or the signal has aborted. */
export async function endOfOutage({ connect, clock }: OutagePorts, signal: AbortSignal): Promise<void> {
  const timer = new LongCall({ clock, timeoutMs: probeMs }, { signal });
  while (!signal.aborted) {
    let client: QuorateClient | undefined;
    try {
      client = await connect(anyUser);
      await internalsOf(client).ping({ timeoutMs: probeMs, signal });
      // The first reply pins the client. If another cluster replies meanwhile, the second ping fails.
      await timer.pause(probeMs);
      return await internalsOf(client).ping({ timeoutMs: probeMs, signal });
    } catch {
      if (!signal.aborted) await timer.pause(probeMs);
    } finally {
      await client?.close().catch(() => undefined);
    }
  }
}
