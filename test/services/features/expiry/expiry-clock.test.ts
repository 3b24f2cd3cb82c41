// @module-tag slow
/** TTLs through changes of leader and damage, over whole nodes in virtual time (T4 of docs/reference/GUARANTEES.md, decision 0020). */
import { describe, expect, it, vi } from "vitest";
import { decodeReading, expiryClockKey, expiryIn, maxTtlMs, withExpiry } from "#protocol/operations/expiry";
import { ExpiryClock } from "#services/features/expiry/expiry-clock";
import { clientOf, ended, serving } from "../locks/clients.ts";
import { type Member, TestCluster } from "../../node/cluster.ts";

const day = 86_400_000;
const nodes = ["n1", "n2", "n3"];

function stored({ storage }: Member, key: string) {
  const read = storage.read("demo", key);
  return read.kind === "found" ? read.object : undefined;
}

async function reading(cluster: TestCluster) {
  return decodeReading(stored(await cluster.serving(), expiryClockKey)?.value ?? null);
}

async function stepDown(cluster: TestCluster) {
  await ended(cluster, clientOf(cluster, "operator").client.admin.stepDown("demo"));
  await cluster.serving();
}

async function leftOf(cluster: TestCluster, key: string) {
  return (await ended(cluster, clientOf(cluster, "reader").store.get(key)))?.expiresInMs ?? 0;
}

/** Returns the number of writes of the leader in this time. */
async function writesIn(cluster: TestCluster, ms: number) {
  const before = cluster.counts.get("put") ?? 0;
  await cluster.clock.advance(ms);
  return ((cluster.counts.get("put") ?? 0) - before) / 2;
}

/** Lets 6 s pass, with three changes of leader. @returns by how much the remaining time of the key has gone down. */
async function ageThroughChanges(cluster: TestCluster, key: string) {
  const before = await leftOf(cluster, key);
  for (let left = 3; left > 0; left -= 1) {
    await cluster.clock.advance(2000);
    await stepDown(cluster);
  }
  return before - (await leftOf(cluster, key));
}

describe("a TTL goes on (T4)", () => {
  it("through orderly changes of leader, and ends", async () => {
    const cluster = await serving();
    await ended(cluster, clientOf(cluster, "a").store.put("k", 1, { ttlMs: 8000 }));
    expect(await ageThroughChanges(cluster, "k")).toBeGreaterThan(5950);
    await cluster.clock.advance(2200);
    expect(await leftOf(cluster, "k")).toBe(0);
  });

  it("for a write under a lock, and for the receipt of an addition", async () => {
    const cluster = new TestCluster(nodes, { ensembles: [], first: nodes });
    cluster.start();
    const { client, store } = clientOf(cluster, "a");
    await cluster.until(() => cluster.leader("root") !== undefined);
    await ended(cluster, client.admin.ensureEnsemble("demo", { members: nodes }));
    const guard = await ended(cluster, store.acquire("lock"));
    await ended(cluster, store.put("k", 1, { ttlMs: day, guard }));
    expect(await ageThroughChanges(cluster, "k")).toBeGreaterThan(5950);
    const receipts = new Set<number | undefined>();
    cluster.loses = (_, { messages }) => {
      for (const one of messages)
        if (one.type === "put" && one.object.key.startsWith("\0added/"))
          receipts.add(expiryIn(one.object.value)?.stamp);
      return false;
    };
    for (let n = 0; n < 10; n += 1) await ended(cluster, store.counter("c").add(1, { once: `id${n}` }));
    await cluster.clock.advance(100);
    expect(Math.min(...[...receipts].map(Number))).toBeGreaterThan(5900);
    expect(receipts.size).toBeGreaterThan(0);
  });

  it("for an entry of a session, if the leader crashes right after a long time without TTLs", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    await ended(cluster, store.put("first", 1, { ttlMs: 100 }));
    const session = await ended(cluster, store.session({ ttlMs: 60_000 }));
    await cluster.clock.advance(20_000);
    await ended(cluster, store.put("k", 1, { ttlMs: 5000, session }));
    cluster.kill((await cluster.serving()).name);
    await cluster.serving();
    expect(await leftOf(cluster, "k")).toBeCloseTo(5000, -3);
  });

  it("in a commit that the next leader completes", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    await ended(cluster, store.put("other", 1, { ttlMs: 20_000 }));
    cluster.loses = (_, { messages }) => messages.some((one) => one.type === "put" && one.object.key === "k");
    await ended(cluster, store.atomic().put("k", 1, { ttlMs: 20_000 }).put("l", 1).commit());
    cluster.kill((await cluster.serving()).name);
    cluster.loses = () => false;
    await cluster.serving();
    expect(await leftOf(cluster, "k")).toBeGreaterThan(19_000);
    expect(expiryIn(stored(await cluster.serving(), "k")?.value ?? null)?.stamp).toBeDefined();
  });
});

describe("the clock is stored", () => {
  it("never in an ensemble without TTLs, and no more once the last one has ended", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    await ended(cluster, store.put("plain", 1));
    await stepDown(cluster);
    await cluster.clock.advance(2000);
    expect(stored(await cluster.serving(), expiryClockKey)).toBeUndefined();
    await ended(cluster, store.put("k", 1, { ttlMs: 1000 }));
    await cluster.clock.advance(2000);
    const last = await reading(cluster);
    await stepDown(cluster);
    await cluster.clock.advance(5000);
    expect(await reading(cluster)).toBe(last);
  });

  it("twice a second at most, and ever more rarely for a long TTL", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    await ended(cluster, store.put("long", 1, { ttlMs: 30 * day }));
    expect(await writesIn(cluster, 20_000)).toBeLessThanOrEqual(8);
    expect(await writesIn(cluster, 100_000)).toBeLessThanOrEqual(4);
    await ended(cluster, store.put("short", 1, { ttlMs: 20_000 }));
    expect(await writesIn(cluster, 10_000)).toBeLessThanOrEqual(21);
  });
});

it("the entries of an earlier release get their stamps, and watchers see no change", async () => {
  const cluster = await serving();
  const { store } = clientOf(cluster, "a");
  const withoutStamps = vi.spyOn(ExpiryClock.prototype, "stampOf").mockReturnValue(undefined);
  const keys = Array.from({ length: 300 }, (_, n) => `k${n}`);
  const written = await ended(cluster, Promise.all(keys.map((key) => store.put(key, 1, { ttlMs: 60_000 }))));
  expect(expiryIn(stored(await cluster.serving(), "k299")?.value ?? null)?.stamp).toBeUndefined();
  const events: string[] = [];
  const watch = store.watch({ prefix: "k" }, { from: "now", changes: "every" });
  void (async () => {
    for await (const { type } of watch) events.push(type);
  })();
  await cluster.until(() => events.includes("synced"));
  withoutStamps.mockRestore();
  await stepDown(cluster);
  await cluster.clock.advance(2000);
  expect(await ageThroughChanges(cluster, "k299")).toBeGreaterThan(5950);
  const found = await ended(cluster, store.getMany(keys));
  expect([events.filter((type) => type !== "synced"), found.map((entry) => entry?.version)]).toEqual([
    [],
    written.map(({ version }) => version),
  ]);
  await ended(cluster, watch.close());
});

describe("a damaged clock", () => {
  /** Makes the present object of the clock unreadable on these nodes. */
  function damage(members: readonly Member[]) {
    for (const member of members) {
      const { storage } = member;
      const [read, epoch] = [storage.read.bind(storage), stored(member, expiryClockKey)?.ballot.epoch];
      vi.spyOn(storage, "read").mockImplementation((ensemble, key) => {
        const found = read(ensemble, key);
        const isHit = key === expiryClockKey && found.kind === "found" && found.object.ballot.epoch === epoch;
        return isHit ? { kind: "damaged", what: "a flipped bit" } : found;
      });
    }
  }

  it("is fetched from the other members", async () => {
    const cluster = await serving();
    await ended(cluster, clientOf(cluster, "a").store.put("k", 1, { ttlMs: 30_000 }));
    await cluster.clock.advance(10_000);
    const leader = await cluster.serving();
    damage([...cluster.members.values()].filter((member) => member !== leader));
    await stepDown(cluster);
    await cluster.clock.advance(3000);
    expect(await leftOf(cluster, "k")).toBeLessThan(21_000);
  });

  it("that no member has starts each TTL again, but only once", async () => {
    const cluster = await serving();
    await cluster.clock.advance(30_000);
    await ended(cluster, clientOf(cluster, "a").store.put("k", 1, { ttlMs: 30_000 }));
    damage([...cluster.members.values()]);
    await stepDown(cluster);
    await cluster.clock.advance(4000);
    expect(await leftOf(cluster, "k")).toBeGreaterThan(25_000);
    expect(await ageThroughChanges(cluster, "k")).toBeGreaterThan(5950);
  });
});

describe("a stamp", () => {
  const value = Uint8Array.of(1);
  const fieldsOf = (bytes: Uint8Array) => [2, 8].map((at) => Buffer.from(bytes).readUIntBE(at, 6));

  it("fits the header that earlier releases accept, where it shortens no TTL", () => {
    const alone = withExpiry({ ttlMs: 5000, session: "", sessionTtlMs: 0, stamp: 90 * day }, value);
    expect([alone.length, ...fieldsOf(alone)]).toEqual([15, 5000, 90 * day + 1]);
    expect(expiryIn(alone)).toEqual({ ttlMs: 5000, session: "", sessionTtlMs: 0, stamp: 90 * day });
    const bound = withExpiry({ ttlMs: maxTtlMs, session: "s", sessionTtlMs: day, stamp: 7 }, value);
    expect(fieldsOf(bound)).toEqual([maxTtlMs, day + 2 ** 27]);
    expect(expiryIn(bound)).toMatchObject({ session: "s", sessionTtlMs: day });
  });

  it("waits until a quorum has the leader's own reading (R27)", async () => {
    const cluster = await serving();
    const { store } = clientOf(cluster, "a");
    await ended(cluster, store.put("other", 1, { ttlMs: day }));
    const sent: string[] = [];
    await stepDown(cluster);
    cluster.loses = (_, { messages }) => {
      sent.push(...messages.flatMap((one) => (one.type === "put" ? one.object.key : [])));
      return sent.at(-1) === expiryClockKey && messages.some(({ type }) => type === "put");
    };
    const put = store.put("k", 1, { ttlMs: day });
    await cluster.clock.advance(200);
    expect(new Set(sent)).toEqual(new Set([expiryClockKey]));
    cluster.loses = () => false;
    await ended(cluster, put);
    expect(expiryIn(stored(await cluster.serving(), "k")?.value ?? null)?.stamp).toBeGreaterThan(150);
  });

  it("that a client sends is replaced", async () => {
    const cluster = await serving();
    await ended(cluster, clientOf(cluster, "a").store.put("other", 1, { ttlMs: day }));
    await cluster.clock.advance(5000);
    const forged = withExpiry({ ttlMs: 3000, session: "", sessionTtlMs: 0, stamp: 0 }, value);
    await cluster.request({ op: "put", key: "k", value: forged });
    expect(await leftOf(cluster, "k")).toBeGreaterThan(2900);
  });
});
