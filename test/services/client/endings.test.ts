// @module-tag keyspace
/** What mirrors and elections do at their end. Source: docs/reference/ERRORS.md, "Background work". */
import { once } from "node:events";
import { describe, expect, it } from "vitest";
import { isOnKeyspace } from "#test/support/on-keyspace";
import { codeOf, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("demo");

describe("a mirror", () => {
  it("of a deleted store throws, and does not answer from its copy", async () => {
    const kind = isOnKeyspace ? "keyspace" : "ensemble";
    const client = await cluster().connect();
    const { admin } = client;
    if (kind === "ensemble") await admin.ensureEnsemble(kind, { members: ["n1"] });
    else await admin.ensureKeyspace(kind, { shards: 2 });
    await client[kind](kind).put("token", "valid");
    const mirror = await client[kind](kind).mirror();
    const ended = once(mirror.signal, "abort");
    await Promise.all([ended, kind === "ensemble" ? admin.deleteEnsemble(kind) : admin.deleteKeyspace(kind)]);
    for (const read of [() => mirror.get("token"), () => [...mirror.entries()], () => mirror.size])
      expect(await codeOf(read)).toBe("NO_SUCH_ENSEMBLE");
    await mirror.close();
    expect(await codeOf(() => mirror.size)).toBe("NO_SUCH_ENSEMBLE");
  });

  it.each(["mirror", "client"] as const)("stays readable after the close of the %s", async (closed) => {
    const client = await cluster().connect();
    await client.ensemble("demo").put("token", "valid");
    const mirror = await client.ensemble("demo").mirror();
    await Promise.all([once(mirror.signal, "abort"), { mirror, client }[closed].close()]);
    expect(mirror.get("token")?.value).toBe("valid");
  });
});

describe("election.run resolves at the close of its client", () => {
  const lifetimes = {
    shared: async () => ({}),
    ttl: async () => ({ ttlMs: 60_000 }),
    session: async (store) => ({ session: await store.session() }),
  };

  it.each(Object.keys(lifetimes))("for a leader and a candidate with a %s session", async (lifetime) => {
    const client = await cluster().connect();
    const store = client.ensemble("demo");
    const options = await lifetimes[lifetime](store);
    let elected!: () => void;
    const leads = new Promise<void>((resolve) => (elected = resolve));
    const work = async ({ signal }) => {
      elected();
      await once(signal, "abort");
      signal.throwIfAborted();
    };
    const runs = [1, 2].map(() => codeOf(store.election(lifetime).run(work, options)));
    await leads;
    await client.close();
    expect(await Promise.all(runs)).toEqual(["ok", "ok"]);
  });

  it("but not if it is called afterwards", async () => {
    const client = await cluster().connect();
    const election = client.ensemble("demo").election("late");
    await election.leader();
    await client.close();
    expect(await codeOf(election.run(async () => undefined))).toBe("CLOSED");
  });

  it("before its first campaign", async () => {
    const client = await cluster().connect();
    const run = codeOf(
      client
        .ensemble("demo")
        .election("early")
        .run(async () => undefined),
    );
    await client.close();
    expect(await run).toBe("ok");
  });
});
