/** How the ledger writes and checks each kind of stored data. Every value is a tick, so no two writes have the same. */
import type { EnsembleClient, QuorateClient, Ring } from "#services/types/public-types";
import { eventually } from "#test/support/cluster";
import { allowedValues, append, type History, record, setbacks, tick, wrongValues } from "./history.ts";

export interface Place {
  readonly client: QuorateClient;
  readonly store: EnsembleClient<number>;
  readonly history: History;
}

export interface DataKind {
  /** The number of keys that are written once, at the start. */
  readonly stock: number;
  /** Whether the traffic writes this kind. Otherwise only each audit does. */
  readonly isTraffic: boolean;
  write(place: Place, key: string, isDeletion: boolean): Promise<void>;
  /** Describes each loss. No write runs meanwhile. */
  losses(place: Place): Promise<string[]>;
}

/** The failures that a procedure, or a loaded machine, may cause at any time. */
const transientCodes = new Set(["UNAVAILABLE", "UNKNOWN_OUTCOME", "TIMEOUT", "LOCK_LOST"]);

/** The errors of an older release's client are of another class, so only the code counts. */
export function isTransient(error: unknown): boolean {
  return transientCodes.has((error as { code?: string }).code ?? "");
}

/** Repeats a call of the ledger until it ends without a transient failure. */
export async function surely<T>(call: () => Promise<T>): Promise<T> {
  let failure: unknown;
  const attempt = async () => {
    try {
      return { result: await call() };
    } catch (error) {
      if (!isTransient(error)) throw error;
      failure = error;
      return undefined;
    }
  };
  const outcome = await eventually("a call of the ledger succeeds", attempt).catch((error: unknown) => {
    throw isTransient(failure) ? new Error(`${String(error)}; before that: ${String(failure)}`) : error;
  });
  return outcome.result;
}

export async function inBatches<T>(items: readonly T[], work: (item: T) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < items.length; at += 50) await Promise.all(items.slice(at, at + 50).map(work));
}

const hourMs = 3_600_000;
export const ledgerTtlMs = 24 * hourMs;

function entries(prefix: string, stock: number, ttlMs?: number): DataKind {
  const hasRightExpiry = (leftMs?: number): boolean =>
    ttlMs === undefined ? leftMs === undefined : leftMs !== undefined && Math.abs(leftMs - ttlMs) < 2 * hourMs;
  return {
    stock,
    isTraffic: true,
    write: ({ store, history }, key, isDeletion) => {
      const value = tick();
      if (isDeletion) return record(history, key, undefined, () => store.delete(prefix + key));
      return record(history, key, BigInt(value), () => store.put(prefix + key, value, ttlMs ? { ttlMs } : {}));
    },
    losses: async ({ store, history }) => {
      // The first release has no lists, so there the ledger finds no keys that nobody wrote.
      const canList = typeof store.list === "function";
      const found = canList ? await surely(() => store.list({ prefix }).toArray()) : [];
      if (!canList)
        await inBatches([...history.keys()], async (key) => {
          const entry = await surely(() => store.get(prefix + key));
          if (entry !== undefined) found.push(entry);
        });
      return [
        ...wrongValues(history, new Map(found.map(({ key, value }) => [key.slice(prefix.length), BigInt(value)]))),
        ...found
          .filter(({ expiresInMs }) => !hasRightExpiry(expiresInMs))
          .map(({ key, expiresInMs }) => `${key.slice(prefix.length)} expires in ${expiresInMs ?? Infinity} ms`),
      ];
    },
  };
}

/** Data whose every result must be above the last one. */
function ascending(next: (store: EnsembleClient<number>) => Promise<bigint>): DataKind {
  return {
    stock: 3,
    isTraffic: true,
    write: async ({ store, history }) => {
      const begun = tick();
      append(history, "attempts", { value: undefined, begun, acknowledged: undefined });
      append(history, "results", { value: await next(store), begun, acknowledged: tick() });
    },
    losses: async ({ history }) => setbacks(history.get("results") ?? []),
  };
}

const additions = ascending(async (store) => BigInt(await store.counter("ledger").add(1)));

const counters: DataKind = {
  ...additions,
  stock: 1,
  losses: async (place) => {
    const total = await surely(() => place.store.counter("ledger").get());
    const attempts = place.history.get("attempts")?.length ?? 0;
    const surplus = total > attempts ? [`${total} is more than all ${attempts} additions`] : [];
    return [...(await additions.losses(place)), ...surplus];
  },
};

const tokens: DataKind = {
  ...ascending(async (store) => {
    const lock = await store.acquire("ledger", { timeoutMs: 5000 });
    await lock.release();
    return lock.fencingToken;
  }),
  stock: 1,
};

export const ringOf = (client: QuorateClient): Ring<number> => client.ring<number>("ledger");

/** The clients of releases without `read` get the answers of all replicas, of which one must be right. */
async function readRing({ client, history }: Place, key: string): Promise<bigint | undefined> {
  const ring = ringOf(client);
  const toBig = (value?: number) => (value === undefined ? undefined : BigInt(value));
  if (typeof ring.read === "function") return toBig(await ring.read(key));
  const values = (await ring.get(key, { r: 3 })).map((one) => toBig(one.status === "found" ? one.value : undefined));
  const allowed = allowedValues(history.get(key) ?? []);
  return values[
    Math.max(
      0,
      values.findIndex((value) => allowed.includes(value)),
    )
  ];
}

const ring: DataKind = {
  // At the lowest handoff rate, a refill of these keys takes several times as long as the start of a node.
  stock: 400,
  isTraffic: true,
  write: ({ client, history }, key, isDeletion) => {
    const value = tick();
    if (isDeletion) return record(history, key, undefined, () => ringOf(client).delete(key));
    return record(history, key, BigInt(value), () => ringOf(client).put(key, value));
  },
  losses: async (place) => {
    const found = new Map<string, bigint | undefined>();
    await inBatches([...place.history.keys()], async (key) => found.set(key, await surely(() => readRing(place, key))));
    return wrongValues(place.history, found);
  },
};

/** Commands and clients have no credentials, so they are the user `any`. The user `auditor` has a rule that each audit changes. */
const rules: DataKind = {
  stock: 1,
  isTraffic: false,
  write: async ({ client: { admin }, history }) => {
    const value = tick();
    await record(history, "any", 1n, () => admin.setAccess("any", { read: [], write: ["*"] }));
    await record(history, "auditor", BigInt(value), () =>
      admin.setAccess("auditor", { read: [`orders/${value}`], write: [] }),
    );
  },
  losses: async ({ client, history }) => {
    const found = Object.entries(await surely(() => client.admin.access())).map(([user, { read = [], write = [] }]) => {
      const text = `${read.join()}|${write.join()}`;
      return [user, text === "|*" ? 1n : BigInt(/^orders\/(\d+)\|$/.exec(text)?.[1] ?? 0)] as const;
    });
    // A client of an earlier release lists the mark of a closed cluster, which grants nothing.
    return wrongValues(history, new Map(found.filter(([user]) => user !== "nodes")));
  },
};

export const dataKinds = {
  entries: entries("ledger/entry/", 100),
  ttls: entries("ledger/ttl/", 20, ledgerTtlMs),
  counters,
  tokens,
  ring,
  rules,
} as const;

export type Kind = keyof typeof dataKinds;
export const allKinds = Object.keys(dataKinds) as readonly Kind[];
