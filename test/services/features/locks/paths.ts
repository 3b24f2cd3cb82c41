/** One interface for a lock of the client and of the gateway, in an ensemble and in a keyspace. */
import { Dispatcher } from "#gateway/dispatcher";
import { grantIn } from "#gateway/lock-text";
import { openStore } from "#gateway/store";
import type { DetachedGrant } from "#services/features/locks/client/detached-locks";
import { loadLocks } from "#services/features/locks/client/calls";
import { loadTransactions } from "#services/features/transactions/client/calls";
import type { Lock, QuorateClient } from "#services/types/public-types";
import { askDirectly, orThrow } from "#test/gateway/support";
import { secured } from "../../node/access/secured.ts";
import { seededRandom } from "../../node/cluster.ts";
import { codeOf, watched } from "./clients.ts";

// Virtual time does not wait for a module that a client loads on first use.
await Promise.all([loadLocks(), loadTransactions()]);

export const paths = ["an ensemble", "a keyspace", "the gateway", "the gateway and a keyspace"] as const;

export interface Held {
  readonly token: bigint;
  readonly claim: Pick<DetachedGrant, "session" | "id">;
  /** Whether the holder may still rely on the lock. */
  isValid(): boolean;
  release(): Promise<unknown>;
  /** Starts each kind of guarded write. */
  write(user: string): Promise<unknown>[];
}

const [name, key] = ["{job}", "{job}/result"];
const timeoutMs = 20_000;

export async function begin(path: (typeof paths)[number]) {
  const { cluster, end, clientOf, ops } = await secured({ alice: { write: ["*"] }, bob: { write: ["*"] } });
  const store = path.endsWith("keyspace") ? "space" : "demo";
  if (store === "space") await end(ops.admin.ensureKeyspace(store, { shards: 2 }));
  const home = store === "space" ? await end(ops.keyspace(store).shardOf(name)) : store;
  const clients = new Map(["alice", "bob", "stranger"].map((user) => [user, clientOf(user)]));
  const client = (user: string) => clients.get(user) as QuorateClient;
  const data = (user: string) => (store === "space" ? client(user).keyspace(store) : client(user).ensemble(store));
  const [{ clock }, log] = [cluster, { write: () => undefined }];
  const gateway = new Dispatcher({ connect: async (user) => client(user), clock, random: seededRandom(1), log });
  const ask = (user: string, call: string, fields: object) =>
    orThrow(askDirectly(gateway, store, user)(call, { timeoutMs, ...fields }));

  const withClient = async (owner: string, ttlMs = 60_000): Promise<Held> => {
    const session = await data(owner).session({ ttlMs });
    const lock = await data(owner).acquire(name, { session });
    // This guard passes the client's own check, like that of a write which was sent before the loss.
    const guard = Object.create(lock, { isHeld: { value: true } }) as Lock;
    const { id } = Reflect.get(lock, Symbol.for("quorate.lockClaim")) as { id: string };
    return {
      token: lock.fencingToken,
      claim: { session: session.id, id },
      isValid: () => lock.isHeld,
      release: () => lock.release().then(() => session.end()),
      write: (user) => [
        data(user).put(key, 1, { guard, timeoutMs }),
        data(user).atomic().delete(key).commit({ guard, timeoutMs }),
        data(user).transaction(async () => undefined, { guard, timeoutMs }),
      ],
    };
  };
  const withGateway = async (owner: string, ttlMs = 60_000): Promise<Held> => {
    const sentMs = clock.now();
    const { lock: guard, token, validForMs } = await ask(owner, "acquire", { name, ttlMs, waitMs: 60_000 });
    return {
      token: BigInt(token),
      claim: grantIn(guard, owner, store),
      isValid: () => clock.now() < sentMs + validForMs,
      release: () => ask(owner, "release", { lock: guard }),
      write: (user) => [
        ask(user, "put", { key, value: 1, guard }),
        ask(user, "commit", { writes: [{ key, delete: true }], guard }),
      ],
    };
  };
  return {
    cluster,
    end,
    ops,
    home,
    take: path.includes("gateway") ? withGateway : withClient,
    /** Returns the distinct outcomes of the guarded writes. */
    writes: async (held: Held, user: string): Promise<string[]> => {
      const codes = new Set<string>();
      for (const { call } of held.write(user).map(watched)) codes.add(await codeOf(cluster, call));
      return [...codes];
    },
    /** Releases the claim and ends its session with this user's own client, so that only the leader can refuse. */
    releaseAs: async (user: string, { claim }: Held): Promise<void> => {
      const locks = await (await openStore(client(user), store, {})).locksFor(name);
      await locks.release({ name, ttlMs: 60_000, mark: "", ...claim }, { timeoutMs });
    },
    cutOff: (user: string): void => void (cluster.loses = (_, { sender }) => sender === user),
  };
}
