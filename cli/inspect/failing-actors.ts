/** Finds the failing actors and the waiting jobs of a whole cluster, so that nobody has to open each kind. */
import { Call } from "#actors/storage/call";
import { idOf } from "#actors/storage/keys";
import { measureJobs } from "#actors/calls/metrics";
import { failingAddresses, kindsIn } from "#actors/calls/overview";
import { Records } from "#actors/storage/records";
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { keyspaceOf } from "#protocol/cluster/keyspace";
import { storeNamed } from "#services/client/stores";
import type { QuorateClient } from "#services/types/public-types";
import type { Backlog, FailingActors } from "#visualizer/cluster/actor-views";

const maxActors = 12;
/** One actor has a key for each failing job of its family, so far more keys are read than actors are named. */
const maxKeys = 1000;
const timeoutMs = 3000;
const storesAtOnce = 16;
/** A worker with a free slot takes a due job well within this time. */
const maxWaitMs = 5000;

type KindTrouble = Pick<FailingActors, "actors" | "backlogs">;

export async function failingActors(client: QuorateClient): Promise<FailingActors> {
  const { ensembles, keyspaces = {} } = await client.status({ timeoutMs });
  const storeOf = (name: string): string => keyspaceOf(name, keyspaces) ?? name;
  const names = Object.keys(ensembles).filter((name) => name !== rootEnsemble);
  const unread = new Set(names.filter((name) => ensembles[name]?.leader === null).map(storeOf));
  const stores = [...new Set(names.map(storeOf))].filter((name) => !unread.has(name));
  const kinds: KindTrouble[] = [];
  while (stores.length > 0) {
    const found = stores
      .splice(0, storesAtOnce)
      .map((name) => failingIn(client, name).catch(() => void unread.add(name)));
    kinds.push(...(await Promise.all(found)).flatMap((some) => some ?? []));
  }
  const actors = kinds.flatMap((one) => one.actors);
  const backlogs = kinds.flatMap((one) => one.backlogs).sort((a, b) => b.oldestDueMs - a.oldestDueMs);
  return { actors: actors.slice(0, maxActors), isCut: actors.length > maxActors, backlogs, unread: [...unread] };
}

async function failingIn(client: QuorateClient, ensemble: string): Promise<KindTrouble[]> {
  const store = await storeNamed(client, ensemble, { timeoutMs });
  const kinds = await kindsIn(store, new Call(systemClock, { timeoutMs }));
  const found = kinds.map(async (kind): Promise<KindTrouble> => {
    const records = new Records(store, kind, systemClock, systemRandom);
    const { due, oldestDueMs, failing } = await measureJobs(records, new Call(systemClock, { timeoutMs }));
    const addresses = failing === 0 ? [] : await failingAddresses(records, maxKeys);
    const actors = Array.from(new Set(addresses.map(idOf)), (id) => ({ ensemble, kind, id }));
    if (oldestDueMs < maxWaitMs) return { actors, backlogs: [] };
    const paced = await store.list({ prefix: records.keys.paced }, { limit: 1, timeoutMs }).toArray();
    const backlog: Backlog = { ensemble, kind, due, oldestDueMs, hasRate: paced.length > 0 };
    return { actors, backlogs: [backlog] };
  });
  return Promise.all(found);
}
