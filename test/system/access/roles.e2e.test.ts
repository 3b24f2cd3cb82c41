/** A real nats-server with exactly what `quorate nats-config` prints: each role can do its work, and nothing else. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { connect as connectNats, errors, type NatsConnection } from "@nats-io/transport-node";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { natsConfig } from "#cli/commands/nats-config";
import { type BackupOptions, connect, type QuorateClient, type QuorateNode, startNode } from "#api/quorate";
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import type { Message } from "#protocol/messages";
import { startTestNats, type TestNats } from "#test/support/nats-server";
import { connectNatsBus } from "#transport/nats-bus";

const users = ["nodes", "app", "billing", "ops"] as const;
type User = (typeof users)[number];

let nats: TestNats;
let directory: string;
let nodes: QuorateNode[];
let passwords: ReadonlyMap<string, string>;
const clients = new Map<User, QuorateClient>();
const open: { close(): Promise<unknown> }[] = [];

function url(user: User): string {
  return `nats://${user}:${passwords.get(user) ?? ""}@127.0.0.1:${nats.port}`;
}

function as(user: User): QuorateClient {
  return clients.get(user) as QuorateClient;
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorate-roles-"));
  const config = natsConfig({ cluster: "demo", users, operators: ["ops"], port: 4222 });
  passwords = new Map(
    [...config.matchAll(/user: "(\w+)", password: "([\w-]+)"/g)].map(([, user = "", password = ""]) => [
      user,
      password,
    ]),
  );
  await writeFile(join(directory, "nats.conf"), config);
  nats = await startTestNats({ args: ["-c", join(directory, "nats.conf")] });
  const members = ["n1", "n2", "n3"];
  const start = (name: string): Promise<QuorateNode> =>
    startNode({
      ...{ name, cluster: "demo", members, servers: url("nodes"), backend: "memory" },
      dataDir: join(directory, name),
    });
  nodes = await Promise.all(members.map(start));
  await Promise.all(nodes.map((node) => node.whenJoined()));
  for (const user of ["app", "billing", "ops"] as const) {
    const client = await connect({ cluster: "demo", servers: url(user) });
    clients.set(user, client);
    open.push(client);
  }
  await as("ops").admin.createEnsemble("accounts", { members });
});
afterAll(async () => {
  await Promise.all(open.map((one) => one.close()));
  await Promise.all(nodes.map((node) => node.stop()));
  await nats.stop();
  await rm(directory, { recursive: true, force: true });
});

it("a client that is no operator backs up a cluster without rules, and marks its data as protected only with rules", async () => {
  const save = async (options: BackupOptions): Promise<Readable> => {
    const file = new PassThrough();
    return Readable.from([(await Promise.all([as("app").backup(file, options), buffer(file)]))[1]]);
  };
  const { admin, restore } = as("ops");
  await restore(await save({}), { as: { accounts: "whole" } });
  await restore(await save({ ensembles: ["accounts"] }), { as: { accounts: "named" } });
  await admin.setAccess("app", { read: ["*"] });
  await expect(save({})).rejects.toThrow("the access rules cannot be read");
  const guarded = await save({ ensembles: ["accounts"] });
  await admin.openAccess();
  await expect(restore(guarded, { as: { accounts: "guarded" } })).rejects.toMatchObject({ code: "CONFIG" });
  for (const name of ["whole", "named"]) await admin.deleteEnsemble(name);
});

describe.each(["app", "ops"] as const)("the user %s", (user) => {
  it("reads and writes keys, uses the ring, and sees who leads", async () => {
    const accounts = as(user).ensemble("accounts");
    const { version } = await accounts.put(`${user}/k`, 1);
    expect((await accounts.update(`${user}/k`, version, 2)).value).toBe(2);
    expect((await accounts.get(`${user}/k`))?.value).toBe(2);
    await accounts.delete(`${user}/k`);
    await as(user).ring("users").put(user, { mail: "m" });
    expect((await as(user).ring("users").get(user)).length).toBeGreaterThan(0);
    expect(await as(user).leader("accounts")).toMatch(/^n\d$/);
    expect((await as(user).status()).nodes).toEqual(["n1", "n2", "n3"]);
  });

  it("locks, lists, watches, and has metrics", async () => {
    const accounts = as(user).ensemble("accounts");
    const prefix = `${user}/seen/`;
    const mirror = await accounts.mirror({ prefix });
    const changed = new Promise((resolve) => void mirror.onChange(resolve));
    await accounts.lock(user, (guard) => accounts.put(`${prefix}k`, 1, { guard }));
    expect([await changed]).toEqual(await accounts.list({ prefix }).toArray());
    await mirror[Symbol.asyncDispose]();
    for (const one of [as(user), ...nodes]) expect(await one.metrics()).toContain("# TYPE quorate_");
  });
});

it("the user ops changes the cluster", async () => {
  const { admin } = as("ops");
  await admin.createEnsemble("orders", { members: ["n1", "n2"] });
  await admin.updateMembers("orders", [{ add: "n3" }]);
  await admin.stepDown("orders");
  await admin.deleteEnsemble("orders");
  await vi.waitFor(async () => expect(await as("ops").ensembles()).not.toContain("orders"), 10_000);
});

it("the user ops sees traces, as the inspector does", async () => {
  const { password } = { password: passwords.get("ops") ?? "" };
  const bus = await connectNatsBus({
    ...{ servers: `nats://127.0.0.1:${nats.port}`, credentials: { user: "ops", pass: password } },
    ...{ cluster: "demo", name: "inspector", boot: "b1", user: "ops", clock: systemClock, random: systemRandom },
  });
  open.push(bus);
  const seen = new Promise<Message>((resolve) => {
    bus.subscribeTraces(({ messages }) => messages.forEach(resolve));
  });
  bus.publish({ kind: "watch" }, [{ type: "watch", id: "w1", ms: 5000 }]);
  expect((await seen).type).toBe("trace");
});

it("the user app cannot change the cluster: the error names the permission and the subject", async () => {
  await expect(as("app").admin.createEnsemble("mine", { members: ["n1"] })).rejects.toMatchObject({
    code: "FORBIDDEN",
    message: expect.stringMatching(/publish to quorate\.demo\.admin\.n\d\.app/) as string,
  });
  expect(await as("app").ensembles()).not.toContain("mine");
});

it("a client that names another user is refused at once", async () => {
  const client = await connect({ cluster: "demo", servers: url("app"), user: "billing" });
  open.push(client);
  // A refusal that waited for the call's timeout would exceed the test's.
  await expect(client.ensemble("accounts").get("k", { timeoutMs: 900_000 })).rejects.toMatchObject({
    code: "FORBIDDEN",
    message: expect.stringContaining(".billing") as string,
  });
});

describe("the NATS server refuses", () => {
  const raw = new Map<User, Promise<NatsConnection>>();
  /** @returns what the server says of `operation`; empty when it lets it pass. */
  const attempt = async (user: User, operation: "publish" | "subscribe", subject: string): Promise<string> => {
    let connection = raw.get(user);
    if (connection === undefined) {
      connection = connectNats({ servers: `127.0.0.1:${nats.port}`, user, pass: passwords.get(user) ?? "" });
      raw.set(user, connection);
      open.push(await connection);
    }
    const nc = await connection;
    const refusals = nc.status();
    if (operation === "publish") nc.publish(subject, "x");
    else nc.subscribe(subject, { callback: () => undefined });
    // The server answers in order: what it refuses is known by then.
    await nc.flush();
    const { done, value } = await Promise.race([
      refusals[Symbol.asyncIterator]().next(),
      new Promise<{ done: true; value: undefined }>((resolve) =>
        setImmediate(() => resolve({ done: true, value: undefined })),
      ),
    ]);
    if (done === true || value.type !== "error") return "";
    return value.error instanceof errors.PermissionViolationError ? value.error.subject : value.error.message;
  };

  it.each([
    ["app", "publish", "quorate.demo.client.n1.app"],
    ["app", "subscribe", "quorate.demo.reply.app.mine"],
    ["ops", "publish", "quorate.demo.admin.n1.ops"],
  ] as const)("nothing that %s needs: %s %s", async (user, operation, subject) => {
    expect(await attempt(user, operation, subject)).toBe("");
  });

  it.each([
    // As another user, or a node.
    ...["client.n1.billing", "client.n1.nodes", "client.n1.*", "discover.billing", "admin.n1.app", "watch.app"],
    ...["peer.n1", "gossip", "trace.n1", "reply.billing.guess", "reply.nodes.guess", "lost.billing.guess.client.n1.1"],
  ])("app publish to %s", async (subject) => {
    expect(await attempt("app", "publish", `quorate.demo.${subject}`)).toBe(`quorate.demo.${subject}`);
  });

  it.each([
    ...["reply.*.*", "reply.billing.*", "reply.nodes.*", "client.n1.*", "client.*.app", "admin.n1.*", "discover.*"],
    ...["peer.*", "gossip", "trace.*", "watch.*", "lost.>", ">"],
  ])("app subscribe to %s", async (subject) => {
    expect(await attempt("app", "subscribe", `quorate.demo.${subject}`)).toBe(`quorate.demo.${subject}`);
  });

  it.each(["peer.n1", "gossip", "admin.n1.nodes", "client.n1.app", "reply.app.guess", "reply.nodes.guess"])(
    "ops publish to %s",
    async (subject) => {
      expect(await attempt("ops", "publish", `quorate.demo.${subject}`)).toBe(`quorate.demo.${subject}`);
    },
  );

  it.each(["reply.app.*", "reply.nodes.*", "client.n1.*", "admin.*.*", "peer.*", ">"])(
    "ops subscribe to %s",
    async (subject) => {
      expect(await attempt("ops", "subscribe", `quorate.demo.${subject}`)).toBe(`quorate.demo.${subject}`);
    },
  );

  it.each(["app", "ops"] as const)("%s everything outside the cluster's subjects, JetStream too", async (user) => {
    expect(await attempt(user, "publish", "$JS.API.STREAM.CREATE.spy")).not.toBe("");
    expect(await attempt(user, "publish", "quorate.other.client.n1.app")).not.toBe("");
    expect(await attempt(user, "subscribe", ">")).not.toBe("");
  });
});
