/** `quorate kv import --from-nats-kv` (docs/guides/IMPORT.md), against real NATS servers. */
import { once } from "node:events";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { Kvm, type KvOptions } from "@nats-io/kv";
import { connect as connectNats, headers, type NatsConnection } from "@nats-io/transport-node";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { natsTarget } from "#api/wiring/nats-target";
import { systemClock } from "#api/wiring/system-ports";
import { formatCommandLine } from "#api/wiring/nats-urls";
import { Progress } from "#cli/terminal/progress-bar";
import { writeImport } from "#services/transfer/importer";
import { bucketEntries, lifeMsOf } from "#api/nats-kv/bucket-source";
import type { SourceEntry } from "#services/transfer/source";
import { StagedEntries } from "#services/transfer/staged-entries";
import type { EnsembleClient } from "#services/types/public-types";
import { freePort } from "#test/support/ports";
import { startTestNats, type TestNats } from "#test/support/nats-server";
import { patience, storeOf } from "#test/support/test-cluster";
import { useCommandLine } from "./in-process.ts";

const { cluster, path, quorate, run, save } = useCommandLine("to");
const hourMs = 3_600_000;
const quiet = { name: "b", warn: () => undefined };
let to: EnsembleClient;
let server: TestNats;
let connection: NatsConnection;

const as = (user: string, port = server.port) => `nats://${user}:secret@127.0.0.1:${port}`;
const contents = async () => Object.fromEntries((await to.list({}).toArray()).map(({ key, value }) => [key, value]));
const pull = (bucket: string, url = as("app"), ...flags: string[]) =>
  quorate("kv import to --timeout 5m --from-nats-kv", bucket, "--nats", url, ...flags);
const create = (bucket: string, options: Partial<KvOptions> = {}, on = connection) =>
  new Kvm(jetstream(on, patience)).create(bucket, options);
const entriesOf = (bucket: string, servers = as("app"), timeoutMs = patience.timeout) =>
  bucketEntries({ bucket, target: natsTarget({ servers }, {}), timeoutMs }, quiet);

/** Returns the latest value of each key. `meanwhile` runs after the first entry has arrived. */
async function latest(entries: AsyncIterable<SourceEntry>, meanwhile?: () => Promise<unknown>) {
  const all: SourceEntry[] = [];
  for await (const entry of entries) if (all.push(entry) === 1) await meanwhile?.();
  all.sort((one, other) => Number(one.revision) - Number(other.revision));
  return Object.fromEntries(all.map(({ key, value }) => [key, (value as Buffer | undefined)?.toString()]));
}

/** Returns the port of a proxy that can change what the server sends. */
async function proxy(change: (text: string) => string): Promise<number> {
  const listener = createServer((client) => {
    const upstream = createConnection(server.port, "127.0.0.1");
    client.on("error", () => undefined).pipe(upstream);
    upstream
      .on("error", () => undefined)
      .on("data", (chunk) => client.write(change(chunk.toString("latin1")), "latin1"));
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void listener.close());
  await once(listener, "listening");
  return (listener.address() as AddressInfo).port;
}

beforeAll(async () => {
  const user = (name: string, publish = '">"', subscribe = '">"') =>
    `{ user: ${name}, password: secret, permissions: { publish: [${publish}], subscribe: [${subscribe}] } }`;
  const reader = user("reader", '"$JS.API.STREAM.INFO.*", "$JS.API.STREAM.MSG.GET.*"', '"_INBOX.>"');
  const config = `max_payload: 128KB, max_pending: 160KB
    jetstream { store_dir: "${path("jetstream")}" }
    accounts {
      APP { jetstream: enabled, users: [${user("app")}, ${reader}, ${user("mute", "a")}, ${user("deaf", '">"', "a")}] }
      QUORATE { users: [${user("ops")}] }
    }`;
  server = await startTestNats({ args: ["-c", save("nats.conf", config)] });
  connection = await connectNats({ servers: server.url, user: "app", pass: "secret" });
  to = await storeOf(cluster(), "to");
  await (await create("one")).put("k", "v");
});
afterAll(async () => {
  await connection.close();
  await server.stop();
});
beforeEach(() => to.clear({ prefix: "" }));

it("reads the latest live values, with their expiry", async () => {
  const bucket = await create("b", { history: 5, ttl: hourMs });
  for (const key of ["a.b", "deleted", "purged"]) await bucket.put(key, "old");
  await Promise.all([bucket.put("a.b", "007"), bucket.put("bin", Buffer.of(255)), bucket.put("none", "")]);
  await Promise.all([bucket.delete("deleted"), bucket.purge("purged")]);
  expect(await pull("b")).toMatchObject({ code: 0, err: "" });
  expect(await contents()).toEqual({ "a.b": "007", bin: Buffer.of(255), none: "" });
  expect((await to.get("bin"))?.expiresInMs).toBeGreaterThan(3_000_000);
});

it("gives only the latest revision its type, and reads an empty bucket", async () => {
  const typed = await create("typed", { history: 2 });
  for (const value of ["not JSON", "[1]"]) await typed.put("j", value);
  expect((await pull("typed", as("app"), "--type", "json")).code).toBe(0);
  expect(await contents()).toEqual({ j: [1] });
  await create("empty");
  expect((await pull("empty")).out).toContain("0 entries");
});

it("brings the revisions into an ensemble that keeps histories, once", async () => {
  const bucket = await create("revised", { history: 5 });
  for (const value of ["too old", "not JSON", "2", "3"]) await bucket.put("k", value);
  await bucket.put("gone", "1");
  await bucket.delete("gone");
  const client = await cluster().connect();
  await client.admin.ensureEnsemble("revised", { replicas: 1, history: 3 });
  const [store, atMs] = [client.ensemble("revised"), (await bucket.get("k"))?.created.getTime()];
  for (let run = 0; run < 2; run++) {
    expect(await quorate("kv import revised --type json --from-nats-kv revised --nats", as("app"))).toMatchObject({
      code: 0,
      err: "",
    });
    const { version } = (await store.get("k"))!;
    expect(await store.history("k")).toMatchObject([{ value: "not JSON" }, { value: 2 }, { value: 3, version, atMs }]);
    expect(await store.history("gone")).toMatchObject([{ value: 1 }, { type: "delete" }]);
  }
});

it("reads a bucket with many unused revisions, and the keys that move while it is read", async () => {
  const bucket = await create("sparse");
  const keys = Array.from({ length: 300 }, (_, index) => `k${index}`);
  await Promise.all(
    keys.flatMap((key, index) => [key, ...Array(index % 7).fill("k0")]).map((key) => bucket.put(key, "old")),
  );
  expect(await latest(entriesOf("sparse"))).toEqual(Object.fromEntries(keys.map((key) => [key, "old"])));
  const read = await latest(entriesOf("sparse"), () => Promise.all(keys.map((key) => bucket.put(key, "new"))));
  expect(read).toEqual(Object.fromEntries(keys.map((key) => [key, "new"])));
});

it("asks only the stream's leader, and so needs neither a consumer nor a direct get", async () => {
  expect(await pull("one", as("reader"))).toMatchObject({ code: 0, err: "" });
  expect(await contents()).toEqual({ k: "v" });
});

describe("the server's max_pending", () => {
  it("is no obstacle to a bucket that is many times as large", async () => {
    const bucket = await create("large");
    for (let index = 0; index < 40; index += 1) await bucket.put(`k${index}`, "x".repeat(100_000));
    expect((await pull("large", as("app"), "--dry-run")).out).toContain("40 created");
  });

  it("is named if one value does not fit", async () => {
    await (await create("huge")).put("k", "x".repeat(130_000));
    expect(await pull("huge")).toMatchObject({ code: 1, err: expect.stringContaining("max_pending") });
  });
});

describe("a reply", () => {
  const reply = /MSG (\S+ \d+) \d+\r\n\{"type":"[\w.]+stream_msg_get_response","message".*\r\n/;
  const failing = (error: object) => (text: string) => {
    const body = JSON.stringify({ error });
    return text.replace(reply, `MSG $1 ${body.length}\r\n${body}\r\n`);
  };

  it("that is lost is asked for again", async () => {
    let isLost = false;
    const port = await proxy((text) => {
      const rest = isLost ? text : text.replace(reply, "");
      isLost ||= rest !== text;
      return rest;
    });
    expect((await pull("one", as("app", port))).code).toBe(0);
    expect([isLost, await contents()]).toEqual([true, { k: "v" }]);
  });

  it.each([
    [{ code: 400, err_code: 10_003, description: "bad request" }, '"bad request" (JetStream error 10003). Nothing'],
    [{ code: 404, err_code: 10_037, description: "no message found" }, "only 0 of its 1 revisions"],
  ])("with the error %j fails the import", async (error, text) => {
    const ended = await pull("one", as("app", await proxy(failing(error))));
    expect(ended).toMatchObject({ code: 1, err: expect.stringContaining(text) });
  });
});

it.each([
  ["app", "missing", "CONFIG", /no KV bucket missing/],
  ["ops", "one", "CONFIG", /not enabled.*--source-nats/i],
  ["mute", "one", "FORBIDDEN", /Permissions Violation for Publish/],
  ["deaf", "one", "FORBIDDEN", /Permissions Violation for Subscription/],
  ["nobody", "one", "CONFIG", /Authorization Violation/],
])("names the cause for the user %s and the bucket %s", async (user, bucket, code, text) => {
  const { err } = await pull(bucket, as(user), "--json");
  expect(JSON.parse(err)).toEqual({ error: { code, message: expect.stringMatching(text) } });
  expect(err).not.toContain("secret");
});

describe("a bucket in another account", () => {
  it.each([
    ["--source-nats", () => as("app")],
    ["--source-config", () => save("source.json", '{ "nats": { "user": "app", "pass": "secret" } }')],
  ])("is read with %s", async (flag, value) => {
    expect(await pull("one", as("ops"), flag, value())).toMatchObject({ code: 0, err: "" });
    expect(await contents()).toEqual({ k: "v" });
  });

  it("is not advised to name its source if it has done so", async () => {
    const { err } = await pull("missing", as("ops"), "--source-nats", as("app"));
    expect(err).toContain("this account has no KV bucket missing. Nothing was written");
  });

  it("does not get the cluster's login", async () => {
    const env = { NATS_URL: server.url, NATS_USER: "app", NATS_PASSWORD: "secret" };
    const args = ["kv", "import", "to", "--from-nats-kv", "one"];
    expect((await run(args, { env })).code).toBe(0);
    expect((await run([...args, "--source-nats", server.url], { env })).err).toContain("Authorization Violation");
  });

  it("hides its password, and needs a bucket", async () => {
    expect(formatCommandLine(["--source-nats", "a:secret@b", "--source-nats=secret@b"])).not.toContain("secret");
    expect((await quorate("kv import to file --source-nats", as("app"))).code).toBe(2);
  });
});

describe("a TTL", () => {
  it.each([-2 * hourMs, 2 * hourMs])("is measured on the server's clock, if this one is off by %d ms", async (ms) => {
    await (await create("skewed", { ttl: hourMs })).put("k", "v");
    vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + ms });
    onTestFinished(() => void vi.useRealTimers());
    expect(await pull("skewed")).toMatchObject({ code: 0, err: "" });
    expect((await to.get("k"))?.expiresInMs).toBeGreaterThan(hourMs / 2);
    expect((await to.get("k"))?.expiresInMs).toBeLessThan(1.1 * hourMs);
  });

  it("runs on while the entry waits for its write", async () => {
    const staged = new StagedEntries(quiet, true);
    for (const [key, leftMs] of Object.entries({ ended: -1, running: hourMs }))
      staged.add({
        place: key,
        key,
        value: Buffer.of(),
        revision: 1,
        ttlMs: 9 * hourMs,
        endMs: performance.now() + leftMs,
      });
    const destination = {
      ...quiet,
      store: to,
      existing: "refuse",
      clock: systemClock,
      timeoutMs: patience.timeout,
    } as const;
    const progress = new Progress({ out: quiet.warn, err: quiet.warn, env: {} }, {});
    expect(await writeImport(staged, destination, progress)).toMatchObject({ created: 1, skipped: 1 });
    expect(await contents()).toEqual({ running: "" });
    expect((await to.get("running"))?.expiresInMs).toBeLessThan(1.1 * hourMs);
  });

  it.each([
    ["", 0, Infinity],
    ["0", 5000, 5000],
    ["90", 0, 90_000],
    ["1h0m1.9s", 0, 3_601_000],
    ["2000000µs", 0, 2000],
    ["1h", 5000, 5000],
    ["NEVER", 5000, Infinity],
  ])("of %j in a bucket with %d ms gives %d ms", (own, maxAgeMs, lifeMs) => {
    expect(lifeMsOf(own, maxAgeMs)).toBe(lifeMs);
  });

  it("of a message counts only on a server that applies it", async () => {
    const { streams } = await jetstreamManager(connection, patience);
    await create("own", { ttl: 10 * hourMs });
    // Servers before version 2.11 ignore this field.
    const { config } = await streams.update("KV_own", { allow_msg_ttl: true } as object);
    for (const ttl of ["2h", "20h", "never"]) {
      const header = headers();
      header.set("Nats-TTL", ttl);
      await jetstream(connection, patience).publish(`$KV.own.${ttl}`, "v", { headers: header });
    }
    expect((await pull("own")).code).toBe(0);
    const hours = (await to.list({}).toArray()).map(({ expiresInMs = Infinity }) => Math.round(expiresInMs / hourMs));
    expect(hours).toEqual(config.allow_msg_ttl ? [10, 2, Infinity] : [10, 10, 10]);
  });
});

it("reads a replicated bucket through the loss of its leader, but not from a leader that is cut off", async () => {
  const ports = [await freePort(), await freePort(), await freePort()];
  const routes = ports.map((port) => `nats://127.0.0.1:${port}`);
  const servers = new Map<string, TestNats>();
  onTestFinished(async () => void (await Promise.all([...servers.values()].map((one) => one.stop()))));
  for (const [index, route] of routes.entries()) {
    const args = [
      "-js",
      "-sd",
      path(`js${index}`),
      "--cluster_name",
      "c",
      "--cluster",
      route,
      "--routes",
      routes.join(),
    ];
    const started = await startTestNats({ args });
    const probe = await connectNats({ servers: started.url });
    servers.set(String(probe.info?.server_name), started);
    await probe.close();
  }
  const urls = [...servers.values()].map(({ url }) => url);
  const client = await connectNats({ servers: urls, maxReconnectAttempts: -1 });
  onTestFinished(() => client.close());
  const { streams } = await jetstreamManager(client, { checkAPI: false, timeout: 2000 });
  const leader = () =>
    vi.waitFor(async () => {
      const found = servers.get((await streams.info("KV_r")).cluster?.leader ?? "");
      return found ?? expect.unreachable();
    }, patience);
  const bucket = await vi.waitFor(() => new Kvm(jetstream(client)).create("r", { replicas: 3 }), patience);
  const values = Object.fromEntries(Array.from({ length: 200 }, (_, index) => [`k${index}`, "v"]));
  await vi.waitFor(() => Promise.all(Object.keys(values).map((key) => bucket.put(key, "v"))), patience);

  const first = await leader();
  expect(await latest(entriesOf("r", urls.join()), () => first.kill())).toEqual(values);

  // For some seconds, the last server still answers as the leader.
  const second = await leader();
  await [...servers.values()].find((one) => one !== first && one !== second)?.kill();
  await expect(latest(entriesOf("r", second.url, 1000))).rejects.toMatchObject({ code: "UNAVAILABLE" });
});
