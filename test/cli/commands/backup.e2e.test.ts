/** `quorate backup`, `restore` and `dump` with a real node. */
import { mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { connect, startNode } from "#api/quorate";
import { writeBackup } from "#services/backup/file-format";
import { runCli } from "#cli/program";
import type { Connect } from "#cli/input/target";
import { QuorateError } from "#common/errors";
import type { EnsembleClient, QuorateClient, QuorateNode } from "#services/types/public-types";
import { internalsOf } from "#services/cluster/client-internals";
import { encodeValue } from "#services/rpc/values/values";
import { eventually, putSurely } from "#test/support/cluster";
import { startTestNats, type TestNats } from "#test/support/nats-server";

let directory: string;
let nats: TestNats;
let node: QuorateNode;
let client: QuorateClient;

const start = (): Promise<QuorateNode> =>
  startNode({ name: "n1", cluster: "shop", servers: nats.url, dataDir: join(directory, "n1"), members: ["n1"] });

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "quorate-backup-"));
  nats = await startTestNats();
  node = await start();
  await node.whenJoined();
  client = await connect({ cluster: "shop", servers: nats.url });
});

afterAll(async () => {
  await client.close();
  await node.stop();
  await nats.stop();
  rmSync(directory, { recursive: true, force: true });
});

const quorate = (...args: string[]): Promise<Ended> => quorateWith(connect, args);

interface Ended {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

async function quorateWith(connecting: Connect, args: readonly string[]): Promise<Ended> {
  let [out, err] = ["", ""];
  const terminal = { out: (text: string) => void (out += text), err: (text: string) => void (err += text), env: {} };
  const target = args[0] === "dump" ? [] : ["--nats", nats.url, "--cluster", "shop"];
  const refuse = (): never => {
    throw new Error("starts nothing");
  };
  const code = await runCli([...args, ...target], "0", terminal, {
    connect: connecting,
    startNode: refuse,
    up: refuse,
  });
  return { code, out, err };
}

/** What readers of lines, JSON and msgpack could mistake for something else. */
const values: Record<string, unknown> = {
  "line\u2028 ends\u2029\n\r": "a\u2028b",
  empty: "",
  nothing: null,
  map: new Map([["a", new Date(0)]]),
  bytes: Buffer.from([0, 255, 10]),
  big: 2n ** 63n,
};

it("a restored ensemble has everything, and goes on above it", async () => {
  await node.createEnsemble("orders", { members: ["n1"] });
  await node.ready("orders");
  const orders = client.ensemble("orders");
  for (const [key, value] of Object.entries(values)) await putSurely(orders, key, value);
  await putSurely(orders, "gone", 1);
  await orders.delete("gone");
  await orders.put("soon gone", 1, { ttlMs: 3_600_000 });
  await orders.put("of a session", 1, { session: await orders.session() });
  await orders.counter("visits").add(7);
  const old = await orders.acquire("lock");
  const file = join(directory, "orders.backup");
  expect(await quorate("backup", "--out", file)).toEqual({ code: 0, out: `${file}: 8 entries of orders\n`, err: "" });

  const refused = await quorate("restore", file);
  expect([refused.code, refused.err]).toEqual([1, expect.stringContaining("ENSEMBLE_EXISTS")]);
  expect((await quorate("restore", file, "--as", "orders=again")).code).toBe(0);
  const again = client.ensemble("again");
  expect((await again.get("soon gone"))?.expiresInMs).toBeGreaterThan(3_000_000);
  await again.delete("soon gone");
  const entries = await again.list().toArray();
  expect(Object.fromEntries(entries.map(({ key, value }) => [key, value]))).toEqual(values);
  expect(await again.counter("visits").get()).toBe(7);

  // Even if the first ensemble had gone on for years, with a new leader each second.
  const token = (await again.acquire("lock")).fencingToken;
  const secondsSince2020 = BigInt(Math.floor((Date.now() - Date.UTC(2020, 0, 1)) / 1000));
  expect(token >> 32n).toBeGreaterThanOrEqual(secondsSince2020 - 60n);
  expect(token).toBeGreaterThan(old.fencingToken);
  expect(token).toBeLessThan(2n ** 63n);
  await old.release();
});

type Create = EnsembleClient["create"];

/** Its clients pass each `create` of a restore through `wrap`. */
const wrappingCreates =
  (wrap: (create: Create, ...args: Parameters<Create>) => ReturnType<Create>): Connect =>
  async (options) => {
    const real = await connect(options);
    const ensemble = (name: string) => {
      const store = real.ensemble(name);
      const marked = internalsOf(store).pastMark();
      internalsOf(store).pastMark = () => ({
        ...marked,
        create: (...args) => wrap(marked.create.bind(marked), ...args),
      });
      return store;
    };
    return { ...real, ensemble } as QuorateClient;
  };

/** Its clients lose their rights at one key, so a restore ends there. */
const connectUpTo = (last: string): Connect =>
  wrappingCreates((create, key, ...rest) =>
    key === last ? Promise.reject(new QuorateError("FORBIDDEN", "no more")) : create(key, ...rest),
  );

it("a restore that was interrupted goes on, and writes over nothing else", async () => {
  const file = join(directory, "orders.backup");
  const args = ["restore", file, "--as", "orders=broken"];
  expect((await quorateWith(connectUpTo("map"), args)).err).toContain("FORBIDDEN");
  const broken = client.ensemble("broken");
  expect((await quorate(...args)).err).toContain("--continue");
  expect((await quorate(...args, "--continue")).code).toBe(0);
  await broken.delete("soon gone");
  const entries = await broken.list().toArray();
  expect(Object.fromEntries(entries.map(({ key, value }) => [key, value]))).toEqual(values);
  expect(await broken.counter("visits").get()).toBe(7);

  // It has ended: from now on others write there.
  await broken.put("map", "newer");
  await broken.delete("empty");
  for (const name of ["broken", "orders"])
    expect((await quorate("restore", file, "--as", `orders=${name}`, "--continue")).err).toContain("ENSEMBLE_EXISTS");
  expect([(await broken.get("map"))?.value, await broken.get("empty")]).toEqual(["newer", undefined]);
});

it("an ensemble that is named twice is saved once", async () => {
  const { out } = await quorate("backup", "orders", "orders", "--out", join(directory, "twice.backup"));
  expect(out).toMatch(/ of orders\n$/);
});

it("a backup takes the place of no device", async () => {
  expect((await quorate("backup", "--out", directory)).err).toContain("CONFIG");
  expect(statSync(directory).isDirectory()).toBe(true);
});

it("damage of the file is found before anything is written", async () => {
  const file = join(directory, "orders.backup");
  const sound = readFileSync(file);
  const broken = join(directory, "broken.backup");
  const refuses = async (bytes: Buffer, code: string): Promise<void> => {
    writeFileSync(broken, bytes);
    const { code: exit, err } = await quorate("restore", broken, "--as", "orders=damaged");
    expect([exit, err]).toEqual([1, expect.stringContaining(code)]);
  };
  for (let at = 100; at < sound.length; at += 97) {
    const bytes = Buffer.from(sound);
    bytes[at] = (bytes[at] ?? 0) ^ 1;
    await refuses(bytes, "CORRUPT");
  }
  await refuses(sound.subarray(0, sound.length - 80), "CORRUPT");
  await refuses(sound.subarray(0, sound.lastIndexOf("\n", sound.length - 2) + 1), "CORRUPT");
  await refuses(Buffer.concat([sound, sound]), "CORRUPT");
  await refuses(Buffer.from("hello\n"), "CONFIG");
  await refuses(Buffer.from(sound.toString().replace('"format":1', '"format":4')), "CONFIG");
  await refuses(Buffer.alloc(0), "CORRUPT");
  expect(await client.ensembles()).not.toContain("damaged");
});

it("the disk of a stopped node becomes such a file, too", async () => {
  const file = join(directory, "n1.backup");
  await node.stop();
  const { code, out } = await quorate("dump", join(directory, "n1"), "--out", file);
  expect([code, out]).toEqual([0, `${file}: 21 entries of orders, again, broken\n`]);
  node = await start();
  await eventually("there is a leader", async () => (await client.leader("orders").catch(() => null)) !== null);
  const merged = await quorate("restore", file, "--as", "orders=a", "--as", "again=a", "--as", "broken=c");
  expect(merged.err).toContain("two ensembles would get the name a");
  expect((await quorate("restore", file, "--as", "orders=a", "--as", "again=b", "--as", "broken=c")).code).toBe(0);
  for (const name of ["a", "b"]) {
    await client.ensemble(name).delete("soon gone");
    const entries = await client.ensemble(name).list().toArray();
    expect(Object.fromEntries(entries.map(({ key, value }) => [key, value]))).toEqual(values);
    expect(await client.ensemble(name).counter("visits").get()).toBe(7);
  }
  expect(await quorate("dump", directory, "--out", file)).toMatchObject({
    code: 2,
    err: expect.stringContaining(
      `is not the data directory of a node, but ${join(directory, "n1")} is (INVALID_ARGUMENT)`,
    ),
  });
});

it("a restore bounds the bytes that it has in flight", async () => {
  const file = join(directory, "large.backup");
  const bytes = 400_000;
  const value = Buffer.from(encodeValue(Buffer.alloc(bytes), Infinity)).toString("base64");
  async function* lines() {
    yield { ensemble: "large", members: ["n1"], epoch: 1 };
    for (let n = 0; n < 12; n += 1) yield { key: `k${n}`, value };
  }
  await writeBackup(file, "shop", lines());
  let [inFlight, most] = [0, 0];
  const counting = wrappingCreates((create, ...args) => {
    most = Math.max(most, (inFlight += 1));
    return create(...args).finally(() => (inFlight -= 1));
  });
  expect(await quorateWith(counting, ["restore", file])).toMatchObject({
    code: 0,
    out: `${file}: 12 entries of large\n`,
  });
  expect(most).toBeGreaterThan(1);
  expect(most * bytes).toBeLessThanOrEqual(2 * 2 ** 20);
});

it("a backup that an editor has saved is restored", async () => {
  const file = join(directory, "edited.backup");
  writeFileSync(file, `\ufeff${readFileSync(join(directory, "orders.backup"), "utf8")}\n`.replaceAll("\n", "\r\n"));
  expect((await quorate("restore", file, "--as", "orders=edited")).out).toContain("8 entries");
});

it("a cluster that has not formed gives no empty backup", async () => {
  const lone = await startNode({ name: "n1", cluster: "lone", servers: nats.url, dataDir: join(directory, "lone") });
  const toLone: Connect = (options) => connect({ ...options, cluster: "lone" });
  const ended = await quorateWith(toLone, ["backup", "--out", join(directory, "lone.backup")]);
  await lone.stop();
  expect(ended).toMatchObject({ code: 1, err: expect.stringContaining("NOT_ENABLED") });
});

it("a restore that fails in the middle says so, and so does a backup of its ensemble", async () => {
  const file = join(directory, "half.backup");
  async function* lines() {
    yield { ensemble: "half", members: ["n1"], epoch: 1 };
    yield { key: "huge", value: Buffer.from(encodeValue(Buffer.alloc(2 ** 22), Infinity)).toString("base64") };
  }
  await writeBackup(file, "shop", lines());
  const refused = await quorate("restore", file, "--as", "half=a b");
  expect([refused.code, refused.err]).toEqual([2, expect.not.stringContaining("--continue")]);
  expect.soft(await quorate("restore", file)).toMatchObject({
    code: 1,
    err: expect.stringMatching(/"huge".*are allowed.*restore of half is not finished.*--continue/),
  });
  const { err, out } = await quorate("backup", "half", "orders", "--out", join(directory, "copy.backup"), "--json");
  expect(err).toMatch(/^warning: the restore of half is not finished/);
  expect(JSON.parse(out)).toMatchObject({ unfinished: ["half"] });
});

it("the root ensemble is not taken for damaged data", async () => {
  const out = ["--out", join(directory, "root.backup")];
  const own = expect.stringContaining("the cluster's own state");
  for (const args of [
    ["kv", "get", "root", "cluster"],
    ["kv", "list", "root"],
    ["backup", "root", ...out],
  ])
    expect(await quorate(...args)).toMatchObject({ code: 2, err: own });
  await expect(client.ensemble("root").get("cluster")).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
    message: own,
  });
  expect(await quorate("kv", "watch", "root")).toMatchObject({ code: 2, err: own });
  expect(await quorate("kv", "list", "root", "--keys")).toMatchObject({ code: 0, out: "cluster\n" });
});

it("a backup that outgrows its buffers shows one point in time, while a client writes", async () => {
  await client.admin.ensureEnsemble("busy", { members: ["n1"] });
  const busy = client.ensemble<Buffer>("busy");
  const keys = Array.from({ length: 40 }, (_, n) => `k${String(n).padStart(2, "0")}`);
  const write = (n: number) => busy.put(keys[n % 40] ?? "", Buffer.alloc(300_000, Math.floor(n / 40)));
  for (let n = 0; n < 40; n += 1) await write(n);
  const file = join(directory, "busy.backup");
  const state = { isDone: false };
  const backup = quorate("backup", "busy", "--out", file).finally(() => (state.isDone = true));
  for (let n = 40; !state.isDone; n += 1) await write(n);
  expect((await backup).out).toContain("40 entries");
  const lines = readFileSync(file, "utf8").split("\n").slice(2, -2);
  const rounds = lines.map((line) => Buffer.from(JSON.parse(line).value, "base64").at(-1) ?? 0);
  // The writer goes through the keys in order, so at any time the first keys are one round ahead of the others.
  expect(rounds).toEqual(rounds.toSorted((a, b) => b - a));
  expect((rounds[0] ?? 0) - (rounds.at(-1) ?? 0)).toBeLessThanOrEqual(1);
});

it("kv clear deletes a prefix, and everything only on request", async () => {
  for (const prefix of [[], [""], ["k", "--all"]])
    expect((await quorate("kv", "clear", "busy", ...prefix)).code).toBe(2);
  expect((await quorate("kv", "clear", "busy", "k1")).out).toBe("deleted 10 entries\n");
  expect((await quorate("kv", "clear", "busy", "--all", "--json")).out).toBe('{"deleted":30}\n');
  expect(await client.ensemble("busy").list().toArray()).toEqual([]);
});

it.each(["", '{"quorate":"backup","format":1}\n'])("a file without line ends after %j is refused", async (start) => {
  const file = join(directory, "disk.img");
  writeFileSync(file, start + "x".repeat(2 ** 25));
  truncateSync(file, 2 ** 30);
  expect((await quorate("restore", file)).err).toMatch(
    new RegExp(`at most 16777216 characters.*\\(${start === "" ? "CONFIG" : "CORRUPT"}\\)`),
  );
});

it("access rules are saved and restored on request, and a restore says what it has left out", async () => {
  const [plain, file] = [join(directory, "plain.backup"), join(directory, "access.backup")];
  await quorate("backup", "orders", "--out", plain);
  expect((await quorate("restore", plain, "--as", "orders=r1")).out).toMatch(
    /\nnot restored: locks and elections; entries of sessions; the ring; access rules\n$/,
  );
  expect((await quorate("restore", plain, "--as", "orders=r2", "--access")).err).toContain("has no access rules");

  await client.admin.setAccess("any", { write: ["*"] });
  await client.admin.setAccess("alice", { read: ["orders/a**", "orders2"], write: ["orders", "ring:*"] });
  await client.admin.setAccess("bob", { write: ["orders"] });
  expect((await quorate("backup", "orders", "--access", "--out", file)).out).toContain("rules of alice, any, bob");
  await client.admin.setAccess("alice", null);
  await client.admin.setAccess("bob", { read: ["other"] });

  expect((await quorate("restore", file, "--as", "orders=r2")).out).toContain("access rules, which the file has");
  expect(Object.keys(await client.admin.access())).toEqual(["any", "bob"]);
  const report = JSON.parse((await quorate("restore", file, "--as", "orders=r3", "--access", "--json")).out);
  expect([report.accessRules, report.notRestored.at(-1)]).toEqual([["alice"], expect.stringContaining("rule of bob")]);
  expect(await client.admin.access()).toMatchObject({
    alice: { read: ["r3/a**", "orders2/*"], write: ["r3/*", "ring:*"] },
    bob: { read: ["other/*"], write: [] },
  });
});
