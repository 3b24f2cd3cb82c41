/** An entry that ends with a session is sent only after its shard knows that session. */
import { expect, it } from "vitest";
import { shardNames } from "#protocol/cluster/keyspace";
import { withExpiry } from "#protocol/operations/expiry";
import { routerOf } from "#services/client/keyspace/router";
import { commandOf } from "#services/rpc/command";
import { shardIn } from "#services/rpc/tags";

it.each(["put", "create", "update"] as const)("a %s opens its session in the shard of its key first", async (op) => {
  const shards = shardNames("k", 4);
  const steps: string[] = [];
  const router = routerOf("k", {
    directory: { known: () => shards, use: (_: string, __: unknown, work: (all: unknown) => unknown) => work(shards) },
    sessions: { partOf: (id: string, shard: string) => Promise.resolve().then(() => steps.push(`${id} ${shard}`)) },
    requests: { call: ({ ensemble }: { ensemble: string }) => steps.push(`write ${ensemble}`) },
  } as never);
  const value = withExpiry({ ttlMs: 0, session: "session", sessionTtlMs: 3000 }, Uint8Array.of(1));
  await router.call(commandOf("k", op, "key", { value }), undefined, () => undefined);
  expect(steps).toEqual(["session", "write"].map((step) => `${step} ${shardIn(shards, "key")}`));
});
