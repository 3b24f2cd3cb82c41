/** `quorate restore` into ensembles that exist. Source: docs/operations/BACKUPS.md, "Back up and restore". */
import { describe, expect, it, vi } from "vitest";
import { type BackupLine, entryLine, writeBackup } from "#services/backup/file-format";
import { QuorateError } from "#common/errors";
import { internalsOf } from "#services/cluster/client-internals";
import type { EnsembleClient, QuorateClient } from "#services/types/public-types";
import { encodeValue } from "#services/rpc/values/values";
import { codeOf, patience } from "#test/support/test-cluster";
import { type LocalCluster, localCluster, patient } from "./local-cluster.ts";

const three = ["n1", "n2", "n3"];
/** The saved ensemble was itself restored in the future, so the clock alone does not exceed its epoch. */
const savedEpoch = 1_000_000_000;
const hourMs = 3_600_000;

async function backupOf(site: LocalCluster, ...ensembles: string[]): Promise<string> {
  async function* lines(): AsyncGenerator<BackupLine> {
    for (const ensemble of ensembles) {
      yield { ensemble, members: ["n1"], epoch: savedEpoch };
      yield { counter: "invoice", count: 100 };
      yield entryLine("alice", encodeValue(1000, Infinity), undefined);
      yield entryLine("offer", encodeValue("half price", Infinity), hourMs);
    }
  }
  await writeBackup(site.path("backup"), "shop", lines());
  return site.path("backup");
}

async function loneNode() {
  const site = localCluster();
  await site.start(["n1"]);
  const client = await site.connect();
  await client.admin.ensureEnsemble("orders", { members: ["n1"] });
  return { site, client, orders: client.ensemble("orders"), file: await backupOf(site, "orders") };
}

const keysOf = async (store: EnsembleClient): Promise<string[]> => (await store.list().toArray()).map(({ key }) => key);

async function expectRestored(store: EnsembleClient): Promise<void> {
  expect(await keysOf(store)).toEqual(["alice", "offer"]);
  expect((await store.get("offer"))?.expiresInMs).toBeGreaterThan(hourMs / 2);
  expect(await store.counter("invoice").get()).toBe(100);
  expect(Number.parseInt((await store.get("alice"))?.version ?? "", 36)).toBeGreaterThan(savedEpoch);
  await using lock = await store.acquire("job");
  expect(lock.fencingToken >> 32n).toBeGreaterThan(BigInt(savedEpoch));
}

/** The restore's client calls `first` before each call of one method of an ensemble. */
const intercepting =
  (site: LocalCluster, method: "put" | "create", first: (key: string) => Promise<unknown>) =>
  async (): Promise<QuorateClient> => {
    const client = await site.connect();
    const ensemble = (name: string) => {
      const store = client.ensemble(name);
      const marked = internalsOf(store).pastMark();
      const write = (key: string, value: unknown, options: object) =>
        first(key).then(() => marked[method](key, value, options));
      internalsOf(store).pastMark = () => ({ ...marked, [method]: write });
      return store;
    };
    return { ...client, ensemble } as QuorateClient;
  };

describe("an empty ensemble takes a restore, with every promise", () => {
  it.each(["ensureEnsemble", "fixed members"])("of %s, also for a running mirror and after a restart", async (kind) => {
    const site = localCluster();
    const options = kind === "fixed members" ? { ensembles: { orders: { members: three } } } : { members: three };
    await site.start(three, options);
    const client = await site.connect();
    if (kind === "ensureEnsemble") await client.admin.ensureEnsemble("orders", { members: three });
    const orders = client.ensemble("orders");
    await using mirror = await orders.mirror({ prefix: "" }, patient);
    expect(await site.quorate("restore", await backupOf(site, "orders"))).toMatchObject({ code: 0, err: "" });
    await expectRestored(orders);
    await vi.waitUntil(
      () =>
        [...mirror.entries()]
          .map(({ key }) => key)
          .sort()
          .join() === "alice,offer",
      patience,
    );
    expect((await client.status()).ensembles["orders"]?.views).toEqual([three]);
    await site.stop(...three);
    await site.start(three, options);
    await expectRestored(orders);
  });

  it("with tombstones, a released lock and an idle session", async () => {
    const { site, orders, file } = await loneNode();
    await orders.put("alice", 1);
    await orders.delete("alice");
    await (await orders.acquire("job")).release();
    await orders.semaphore("pool", 2).resize(3);
    await orders.session();
    expect(await site.quorate("restore", file)).toMatchObject({ code: 0, err: "" });
    await expectRestored(orders);
  });

  it("and an idle session lives on", async () => {
    const { site, orders, file } = await loneNode();
    await using session = await orders.session();
    await site.quorate("restore", file);
    await session.renew();
    expect(session.signal.aborted).toBe(false);
  });

  it("after an interruption, with --continue", async () => {
    const { site, orders, file } = await loneNode();
    const failing = intercepting(site, "create", async (key) => {
      if (key === "offer") throw new QuorateError("FORBIDDEN", "no more");
    });
    expect((await site.quorateWith(failing, "restore", file)).err).toContain("--continue");
    expect((await site.quorate("restore", file)).err).toMatch(/unfinished restore.*--continue.*ENSEMBLE_EXISTS/);
    expect(await site.quorate("restore", file, "--continue")).toMatchObject({ code: 0, err: "" });
    await expectRestored(orders);
  });

  it("with --continue, although no restore has begun", async () => {
    const { site, orders, file } = await loneNode();
    expect(await site.quorate("restore", file, "--continue")).toMatchObject({ code: 0, err: "" });
    await expectRestored(orders);
  });
});

it("an ensemble that holds anything is refused, and no ensemble changes", async () => {
  const { site, client } = await loneNode();
  const uses: Record<string, (store: EnsembleClient) => Promise<unknown>> = {
    'the counter "invoice"': (store) => store.counter("invoice").add(150),
    'the counter "zero"': (store) => store.counter("zero").add(0, { once: "id" }),
    'the key "\\u0000"': (store) => store.put("\u0000", 1),
    'the key "present"': async (store) => store.put("present", 1, { session: await store.session() }),
    'the lock "job"': (store) => store.acquire("job"),
    'the election "boss"': (store) => store.election("boss").campaign(),
    'the semaphore "zz"': async (store) => {
      await Promise.all(Array.from({ length: 1100 }, (_, at) => store.semaphore(`idle ${at}`, 1).resize(2)));
      await store.semaphore("zz", 2).acquire();
    },
  };
  for (const [at, [what, use]] of Object.entries(uses).entries()) {
    const name = `used${at}`;
    await client.admin.ensureEnsemble(name, { members: ["n1"] });
    await use(client.ensemble(name));
    const file = await backupOf(site, "orders", "new", name);
    for (const flags of [[], ["--continue"]]) {
      const { code, err } = await site.quorate("restore", file, ...flags, "--json");
      expect([code, JSON.parse(err).error]).toMatchObject([
        1,
        { code: "ENSEMBLE_EXISTS", message: expect.stringContaining(what) },
      ]);
    }
  }
  expect(await client.ensemble("used0").counter("invoice").get()).toBe(150);
  const { ensembles } = await client.status();
  expect(ensembles).not.toHaveProperty("new");
  expect(Math.max(...Object.values(ensembles).map(({ epoch }) => epoch))).toBeLessThan(savedEpoch);
});

describe("a client that writes meanwhile", () => {
  it("before the mark makes the restore withdraw", async () => {
    const { site, orders, file } = await loneNode();
    const racing = intercepting(site, "put", () => orders.put("alice", 1));
    const { code, err } = await site.quorateWith(racing, "restore", file);
    expect([code, err]).toEqual([1, expect.stringMatching(/the key "alice".*ENSEMBLE_EXISTS/)]);
    expect(await orders.snapshot()).toMatchObject({ counters: {}, entries: [{ key: "alice", value: 1 }] });
  });

  it("after the mark is refused, and the restore succeeds", async () => {
    const { site, orders, file } = await loneNode();
    const codes: string[] = [];
    const brief = { timeoutMs: 1000 };
    const racing = intercepting(site, "create", async (key) => {
      codes.push(await codeOf(key === "alice" ? orders.put(key, 1, brief) : orders.counter("invoice").add(150, brief)));
    });
    expect(await site.quorateWith(racing, "restore", file)).toMatchObject({ code: 0, err: "" });
    expect([codes, (await orders.get("alice"))?.value]).toEqual([["UNAVAILABLE", "UNAVAILABLE"], 1000]);
    await expectRestored(orders);
  });
});
