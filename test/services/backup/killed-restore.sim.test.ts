// @module-tag quick
/**
 * Wherever a restore is killed, protected data is not open, and half-restored data is not served
 * (docs/operations/BACKUPS.md). The nodes are real, and run on virtual time.
 */
import { PassThrough, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import "#services/backup/client-calls";
import { closingKey } from "#services/backup/restore-mark";
import type { Store } from "#services/client/stores";
import { loadLocks } from "#services/features/locks/client/calls";
import { MemoryVnodeStore } from "#services/ring/store/vnode-memory";
import { shardIn } from "#services/rpc/tags";
import type { BackupOptions, QuorateClient, RestoreOptions } from "#services/types/public-types";
import { codeOf } from "#test/support/test-cluster";
import { inRealAndVirtualTime, PlacedCluster } from "../cluster/placement/placed-cluster.ts";
import { backupText, entry } from "./jobs.ts";

await loadLocks();

const keys = Array.from({ length: 6 }, (_, n) => `k${n}`);
const entries = keys.map((key) => entry(key, "saved"));
const head = (ensemble: string, more = {}) => ({ ensemble, members: ["n1", "n2", "n3"], epoch: 1, ...more });
const rules = { app: { read: [], write: ["e/*", "k/*"] }, ops: { read: [], write: ["*"] } };
/** The lines of `k` go into a keyspace of that name, if the cluster has one. */
const lines = [head("e"), { counter: "c", count: 4 }, ...entries, head("k"), ...entries];
const plain = backupText(lines);
const brief = { timeoutMs: 300 };

class Site extends PlacedCluster {
  #clients = 0;

  static async withTargets(): Promise<Site> {
    const site = await new Site().begin(0);
    await site.result(site.app.admin.ensureEnsemble("e", { replicas: 3 }));
    await site.result(site.app.admin.ensureKeyspace("k", { shards: 2 }));
    return site;
  }

  as(user: string): QuorateClient {
    const id = `client${(this.#clients += 1)}`;
    return this.client(id, { bus: this.network.bus(id, "boot", user), boot: "boot" });
  }

  restore(text: string | Buffer, options: RestoreOptions = {}, client = this.as("ops")) {
    return inRealAndVirtualTime(this, client.restore(Readable.from([Buffer.from(text)]), options));
  }

  async backUp(options: BackupOptions = {}): Promise<Buffer> {
    const file = new PassThrough();
    return (
      await inRealAndVirtualTime(
        this,
        Promise.all([this.as("ops").backup(file, { ...options, ring: false }), buffer(file)]),
      )
    )[1];
  }

  /** Kills a restore at the first message for which `isLast` holds, which is lost. @returns whether there was one. */
  async killRestore(text: string, options: RestoreOptions, isLast: (message: object) => boolean): Promise<boolean> {
    const client = this.as("ops");
    const sender = `client${this.#clients}`;
    let isKilled = false;
    this.loses = ({ kind }, batch) => {
      if (batch.sender !== sender || (kind !== "client" && kind !== "admin")) return false;
      isKilled ||= batch.messages.some(isLast);
      if (isKilled) void client.close();
      return isKilled;
    };
    await codeOf(this.restore(text, options, client));
    return isKilled;
  }

  /** Leaves `e` with its keys, and the shards of `k` with none, all of them marked. */
  async halfRestore(): Promise<void> {
    const isLast = (message: object) => /"k__shard.*"op":"create"/.test(JSON.stringify(message));
    if (!(await this.killRestore(plain.text, {}, isLast))) throw new Error("the restore has written no shard");
  }

  /** Returns the value of each saved key, or the code with which its read fails. */
  valuesIn(store: Store): Promise<unknown[]> {
    const read = (key: string) =>
      store.get(key, brief).then(
        (found) => found?.value,
        ({ code }: { code: string }) => code,
      );
    return this.result(Promise.all(keys.map(read)));
  }
}

const all = (value: unknown) => keys.map(() => value);

it("after a kill at any message, a guest reads nothing, others read all or nothing, and continue completes it", async () => {
  const { text } = backupText(lines, { access: rules });
  const seen = new Set<unknown>();
  const law = fc.asyncProperty(fc.nat(70), async (count) => {
    const site = await Site.withTargets();
    let left = count;
    await site.killRestore(text, { access: true }, () => (left -= 1) < 0);
    const storesOf = (client: QuorateClient) => [client.ensemble("e"), client.keyspace("k")];
    for (const store of storesOf(site.as("guest"))) expect(await site.valuesIn(store)).not.toContain("saved");
    const stores = storesOf(site.as("ops"));
    const values = [...(await site.valuesIn(stores[0])), ...(await site.valuesIn(stores[1]))];
    for (const value of values) seen.add(value);
    expect(values.includes("saved") && values.includes(undefined)).toBe(false);
    // What a client deletes in a target that serves must stay deleted.
    const deleted = values.indexOf("saved");
    if (deleted !== -1)
      await site.result(stores[Math.floor(deleted / keys.length)].delete(keys[deleted % keys.length]));
    const code = await codeOf(site.restore(text, { access: true, continue: true }));
    expect(code).toBe(values.every((value) => value === "saved") ? "ENSEMBLE_EXISTS" : "ok");
    expect([...(await site.valuesIn(stores[0])), ...(await site.valuesIn(stores[1]))]).toEqual(
      values.map((_, at) => (at === deleted ? undefined : "saved")),
    );
    expect(await site.result(stores[0].counter("c").get())).toBe(4);
    expect(await site.valuesIn(site.as("guest").ensemble("e"))).toEqual(all("FORBIDDEN"));
  });
  await fc.assert(law, { numRuns: 8, examples: [[0], [50], [1000]], endOnFailure: true });
  expect([...seen]).toEqual(expect.arrayContaining([undefined, "saved"]));
});

it("what a restore creates never serves without its data, wherever the restore is killed", async () => {
  const shards = [0, 1].flatMap((at) => [
    head(`k__shard${at}of2`, { keyspace: "k" }),
    ...entries.filter(({ key }) => shardIn([0, 1], key) === at),
  ]);
  const { text } = backupText([head("e"), ...entries, ...shards]);
  const law = fc.asyncProperty(fc.nat(40), async (count) => {
    const site = await new Site().begin(0);
    let left = count;
    await site.killRestore(text, {}, () => (left -= 1) < 0);
    const values = async () => [
      ...(await site.valuesIn(site.app.ensemble("e"))),
      ...(await site.valuesIn(site.app.keyspace("k"))),
    ];
    await site.clock.advance(3000);
    expect(await values()).not.toContain(undefined);
    if ((await site.result(site.app.ensembles())).includes("e") && (await values())[0] !== "saved")
      expect((await site.result(site.app.health())).warnings).toContainEqual(
        expect.objectContaining({ kind: "restore-unfinished", ensemble: "e" }),
      );
    await codeOf(site.restore(text, { continue: true }));
    expect(new Set(await values())).toEqual(new Set(["saved"]));
  });
  await fc.assert(law, { numRuns: 6, examples: [[1], [2], [8]], endOnFailure: true });
});

it("a restore that is killed between the removals of its marks writes nothing again", async () => {
  const site = await new Site().begin(0);
  // Requests to one node share a frame, so each target gets a node of its own.
  await site.result(site.app.admin.ensureEnsemble("e", { members: ["n1"] }));
  await site.result(site.app.admin.ensureEnsemble("k", { members: ["n2"] }));
  let deletions = 0;
  const isRemoval = (message: object) =>
    "op" in message && message.op === "delete" && "key" in message && message.key === closingKey(plain.sha256);
  const isLast = (message: object) => isRemoval(message) && (deletions += 1) > 1;
  expect(await site.killRestore(plain.text, {}, isLast)).toBe(true);
  const stores = [site.app.ensemble("e"), site.app.ensemble("k")];
  const deletionsOf = (store: Store) => Promise.all(keys.map((key) => codeOf(store.delete(key, brief))));
  const codes = (await site.result(Promise.all(stores.map(deletionsOf)))).flat();
  expect(new Set(codes)).toEqual(new Set(["ok", "UNAVAILABLE"]));
  await site.restore(plain.text, { continue: true });
  expect([...(await site.valuesIn(stores[0])), ...(await site.valuesIn(stores[1]))]).toEqual(
    codes.map((code) => (code === "ok" ? undefined : "saved")),
  );
});

it("a restore is not continued in a shard that clients have used meanwhile", async () => {
  const site = await Site.withTargets();
  await site.halfRestore();
  await site.result(site.app.ensemble("k__shard0of2").delete(closingKey(plain.sha256)));
  const store = site.app.keyspace("k");
  await site.result(Promise.all(keys.map((key) => codeOf(store.put(key, "theirs", brief)))));
  await site.result(store.delete(keys.find((key) => shardIn([true, false], key)) ?? ""));
  const before = await site.valuesIn(store);
  expect(await codeOf(site.restore(plain.text, { continue: true }))).toBe("ENSEMBLE_EXISTS");
  expect(await site.valuesIn(store)).toEqual(before);
});

describe("a half-restored store", () => {
  const calls: Record<string, (store: Store) => Promise<unknown>> = {
    get: (store) => store.get("k0", brief),
    create: (store) => store.create("k5", 1, brief),
    update: (store) => store.update("k0", "1.1", 1, brief),
    delete: (store) => store.delete("k0", brief),
    list: (store) => store.list({}, brief).toArray(),
    commit: (store) => store.atomic().put("k0", 1).commit(brief),
    count: (store) => store.counter("c").get(brief),
    add: (store) => store.counter("c").add(1, brief),
    lock: (store) => store.acquire("l", brief),
    mirror: (store) => store.mirror({}, brief),
  };

  it("refuses every kind of call, also after each node has restarted, and names the remedy", async () => {
    const site = await Site.withTargets();
    await site.halfRestore();
    for (const name of ["n1", "n2", "n3", ""]) {
      for (const store of [site.app.ensemble("e"), site.app.keyspace("k")])
        for (const [kind, call] of Object.entries(calls))
          expect([kind, await site.end(call(store))]).toEqual([kind, expect.stringMatching(/UNAVAILABLE|TIMEOUT/)]);
      if (name === "") break;
      site.crash(name);
      site.start([name]);
      await site.settled();
    }
    await expect(site.result(site.app.ensemble("e").get("k0"))).rejects.toMatchObject({
      code: "UNAVAILABLE",
      message: expect.stringMatching(`--continue.*${plain.sha256.slice(0, 12)}`),
    });
  });

  it("shows nothing to an older watch, nor to the client that restores, until it is whole", async () => {
    const site = await Site.withTargets();
    const store = site.app.ensemble("e");
    const mirror = await site.result(store.mirror({}));
    await site.halfRestore();
    await site.clock.advance(3000);
    expect(mirror.size).toBe(0);
    const waiting = site.app.keyspace("k").get("k5", { timeoutMs: 30_000 });
    await site.restore(plain.text, { continue: true }, site.app as QuorateClient);
    expect(await site.result(waiting)).toMatchObject({ value: "saved" });
    await site.until(() => mirror.size === keys.length);
  });

  it("serves again when an operator deletes the key that the error names", async () => {
    const site = await Site.withTargets();
    await site.halfRestore();
    const store = site.app.ensemble("e");
    const message = await site.result(store.get("k0", brief).catch((error: Error) => error.message));
    await site.result(store.delete(/kv delete e "(.*?)"/.exec(message as string)?.[1] ?? ""));
    expect(await site.valuesIn(store)).toEqual(all("saved"));
  });

  it("is saved with its mark, so that its copy does not serve either", async () => {
    const site = await Site.withTargets();
    await site.halfRestore();
    const file = await site.backUp({ ensembles: ["k"] });
    const { lacks } = await site.restore(file, { as: { k: "copy" } });
    expect(lacks).toEqual([expect.stringContaining("the restore of k is not finished")]);
    expect(await site.valuesIn(site.app.keyspace("copy"))).toEqual(all("UNAVAILABLE"));
    await site.restore(plain.text, { only: ["k"], as: { k: "copy" }, continue: true });
    expect(await site.valuesIn(site.app.keyspace("copy"))).toEqual(all("saved"));
  });

  it("cannot be faked with a key", async () => {
    const site = await Site.withTargets();
    const [store, key] = [site.app.ensemble("e"), closingKey(plain.sha256)];
    const guard = await site.result(store.acquire("l"));
    for (const write of [store.put(key, 1), store.put(key, 1, { guard }), store.atomic().put(key, 1).commit()].map(
      codeOf,
    ))
      expect(await site.result(write)).toBe("INVALID_ARGUMENT");
    await site.result(store.atomic().put(closingKey("no hash"), key).commit());
    expect(await site.valuesIn(store)).toEqual(all(undefined));
  });
});

describe("protected data", () => {
  it.each<BackupOptions>([{}, { access: false }, { ensembles: ["e"] }])(
    "of a backup with %j gets into an open cluster only on request",
    async (options) => {
      const source = await Site.withTargets();
      await source.restore(backupText(lines, { access: rules }).text, { access: true });
      const file = await source.backUp(options);
      await source.restore(file, { only: ["e"], as: { e: "beside" } });
      const site = await new Site().begin(0);
      await expect(site.restore(file)).rejects.toMatchObject({
        code: "CONFIG",
        message: expect.stringMatching(/access: false$/),
      });
      expect(await site.result(site.app.ensembles())).not.toContain("e");
      await site.restore(file, { access: false });
      expect(await site.valuesIn(site.as("guest").ensemble("e"))).toEqual(all("saved"));
    },
  );

  it("is recognized by the gap with which earlier releases named the rules", async () => {
    const site = await new Site().begin(0);
    const { text } = backupText(lines, { omits: ["access"] }, ["the dump lacks the cluster's access rules"]);
    expect(await codeOf(site.restore(text))).toBe("CONFIG");
  });

  it("is refused before any change if its rules would keep the restore out, and replaces no rule", async () => {
    const site = await new Site().begin(0);
    const { text } = backupText(lines, { access: { ...rules, ops: { read: ["*"], write: ["e/*"] } } });
    expect(await codeOf(site.restore(text, { access: true }))).toBe("FORBIDDEN");
    expect(await site.result(site.app.admin.access())).toEqual({});
    await site.result(site.app.admin.setAccess("ops", rules.ops));
    expect(await site.restore(text, { access: true })).toMatchObject({
      accessRules: ["app"],
      notRestored: ["the access rule of ops, who has another one in this cluster"],
    });
  });

  it("is refused before any change if its rules would keep the restore out of the ring", async () => {
    const site = await new Site(undefined, { vnodes: () => new MemoryVnodeStore() }).begin(0);
    const ofRing = { ring: ["b", "k"], value: "AQ==", stamp: { ms: 1, count: 0, writer: "c" }, n: 3 };
    const { text } = backupText([...lines, ofRing], { access: { ops: rules.app } });
    expect(await codeOf(site.restore(text, { access: true }))).toBe("FORBIDDEN");
    expect(await site.result(site.app.admin.access())).toEqual({});
    expect(await codeOf(site.restore(text, { access: true, ring: false }))).toBe("ok");
  });

  it("is not written while a node may lack the first rule", async () => {
    const site = await new Site().begin(0);
    const { text } = backupText(lines, { access: { ops: rules.ops } });
    let hasRule = false;
    const isLast = (message: object): boolean => {
      const isAfterRule = hasRule;
      hasRule ||= JSON.stringify(message).includes("ops");
      return isAfterRule;
    };
    expect(await site.killRestore(text, { access: true }, isLast)).toBe(true);
    site.crash("n3");
    for (const access of [true, undefined])
      await expect(site.restore(text, { access, timeoutMs: 5000 })).rejects.toThrow(/n3 did not confirm/);
    expect(await site.result(site.app.ensembles())).not.toContain("e");
  });
});
