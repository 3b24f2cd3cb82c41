/** Finds the first failing actors of a whole cluster, so that nobody has to open each ensemble and kind. */
import { Call } from "#actors/call";
import { idOf } from "#actors/keys";
import { failingAddresses, kindsIn } from "#actors/overview";
import { Records } from "#actors/records";
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import { rootEnsemble } from "#machines/protocol/cluster/cluster-state";
import { keyspaceOf } from "#machines/protocol/cluster/keyspace";
import { storeNamed } from "#services/client/stores";
import type { QuorateClient } from "#services/types/public-types";
import type { FailingActors } from "#visualizer/cluster/actor-views";

const maxActors = 12;
/** One actor has a key for each failing job of its family, so far more keys are read than actors are named. */
const maxKeys = 1000;
const timeoutMs = 3000;
const storesAtOnce = 16;

export async function failingActors(client: QuorateClient): Promise<FailingActors> {
  const { ensembles, keyspaces = {} } = await client.status({ timeoutMs });
  const storeOf = (name: string): string => keyspaceOf(name, keyspaces) ?? name;
  const names = Object.keys(ensembles).filter((name) => name !== rootEnsemble);
  const unread = new Set(names.filter((name) => ensembles[name]?.leader === null).map(storeOf));
  const stores = [...new Set(names.map(storeOf))].filter((name) => !unread.has(name));
  const actors: FailingActors["actors"][number][] = [];
  while (stores.length > 0 && actors.length <= maxActors) {
    const found = stores
      .splice(0, storesAtOnce)
      .map((name) => failingIn(client, name).catch(() => void unread.add(name)));
    actors.push(...(await Promise.all(found)).flatMap((some) => some ?? []));
  }
  return { actors: actors.slice(0, maxActors), isCut: actors.length > maxActors, unread: [...unread] };
}

async function failingIn(client: QuorateClient, ensemble: string): Promise<FailingActors["actors"]> {
  const store = await storeNamed(client, ensemble, { timeoutMs });
  const kinds = await kindsIn(store, new Call(systemClock, { timeoutMs }));
  const found = kinds.map(async (kind) => {
    const addresses = await failingAddresses(new Records(store, kind, systemClock, systemRandom), maxKeys);
    return Array.from(new Set(addresses.map(idOf)), (id) => ({ ensemble, kind, id }));
  });
  return (await Promise.all(found)).flat();
}
