/** Checks that a client which reaches a serving leader keeps its session, whatever the load (PROTOCOL R32). */
import type { Session } from "#services/types/public-types";
import type { SimulatedClient } from "../cluster.ts";
import type { Stage } from "../workloads/stage.ts";

/** Runs `load` while each client has a session. The load must cut no client off, and must leave the leader a quorum. */
export async function keepingSessions<T>(
  stage: Stage,
  clients: readonly SimulatedClient[],
  load: () => Promise<T>,
): Promise<T> {
  const { cluster } = stage;
  const sessions = new Map<SimulatedClient, Session>();
  for (const client of clients) stage.run(client, async () => sessions.set(client, await client.ensemble.session()));
  await cluster.runUntil(cluster.nowMs + stage.withinMs, () => sessions.size === clients.length);
  const result = await load();
  for (const [client, session] of sessions) {
    if (session.signal.aborted) stage.found("sessions", `${client.name} has lost its session to load alone`);
    stage.run(client, () => session.end());
  }
  return result;
}
