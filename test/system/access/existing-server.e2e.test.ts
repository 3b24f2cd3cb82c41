/** `quorate nats-config --existing`, applied as docs/operations/ACCESS.md says: the server's applications go on working, and Quorate works beside them. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectNats, jwtAuthenticator, nkeys } from "@nats-io/transport-node";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { startGateway } from "#api/gateway";
import { connect, type NatsOptions, startNode } from "#api/quorate";
import { natsConfig } from "#cli/commands/nats-config";
import { startTestNats } from "#test/support/nats-server";
import { jwt } from "./jwt.ts";

let root: string;
beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), "quorate-existing-"));
});
afterAll(() => rm(root, { recursive: true, force: true }));

const printed = (existing: NonNullable<Parameters<typeof natsConfig>[0]["existing"]>): string =>
  natsConfig({ cluster: "shop", users: ["nodes", "app", "ops"], port: 4222, existing });

async function serve(directory: string, config: string) {
  await writeFile(join(directory, "nats.conf"), config);
  const server = await startTestNats({ args: ["-c", join(directory, "nats.conf")] });
  onTestFinished(() => server.stop());
  return server;
}

async function expectQuorateToWork(servers: string, directory: string, loginOf: (user: string) => NatsOptions) {
  const node = await startNode({
    ...{ name: "n1", cluster: "shop", servers, nats: loginOf("nodes"), dataDir: join(directory, "n1") },
    ...{ ensembles: { e: { members: ["n1"] } }, backend: "memory", logLevel: "silent" },
  });
  onTestFinished(() => node.stop());
  const client = await connect({ cluster: "shop", servers, user: "app", nats: loginOf("app"), timeoutMs: 120_000 });
  onTestFinished(() => client.close());
  await client.ensemble("e").put("k", 1);
  expect((await client.ensemble("e").get("k"))?.value).toBe(1);
  const gateway = await startGateway({ cluster: "shop", servers, nats: loginOf("nodes"), timeoutMs: 120_000 });
  onTestFinished(() => gateway.stop());
  const caller = await connectNats({ servers, ...(loginOf("app") as object), inboxPrefix: "quorate.shop.inbox.app" });
  onTestFinished(() => caller.close());
  const reply = await caller.request("quorate.shop.api.app.get", '{"ensemble":"e","key":"k"}', patience);
  expect(reply.json()).toMatchObject({ entry: { value: 1 } });
}

const old = { user: "old", pass: "pw" };
const oldEntry = "{ user: old, password: pw }";
const oldAccount = `OLD { jetstream: enabled, users: [${oldEntry}] }`;
const system = "accounts { SYS { users: [{ user: sys, password: pw }] } }\nsystem_account: SYS\n";
const withOldUser = (text: string): string => text.replace("$EXISTING_USERS", oldEntry);
const patience = { timeout: 120_000 };

it.each([
  ["no-users", "", {}, (text: string) => text],
  ["user", "authorization { user: old, password: pw }", old, withOldUser],
  ["token", "authorization { token: tk }", { token: "tk" }, (text: string) => `authorization { token: tk }\n${text}`],
  ["users", `authorization { users: [${oldEntry}] }`, old, withOldUser],
  ["users", `${system}authorization { users: [${oldEntry}] }`, old, (text: string) => system + withOldUser(text)],
  ["accounts", `accounts { ${oldAccount} }`, old, (text: string) => `accounts {\n${oldAccount}\n${text}}`],
] as const)("%s: %j", async (existing, before, login, apply) => {
  const directory = await mkdtemp(join(root, "server-"));
  const jetstream = `jetstream { store_dir: ${JSON.stringify(directory)} }\n`;
  const first = await serve(directory, jetstream + before);
  const creator = await connectNats({ servers: first.url, ...login });
  await creator.request("$JS.API.STREAM.CREATE.orders", '{"name":"orders"}', patience);
  await creator.request("orders", "one", patience);
  await creator.close();
  await first.stop();

  const text = printed(existing);
  const { url } = await serve(directory, jetstream + apply(text));
  const application = await connectNats({ servers: url, ...login });
  onTestFinished(() => application.close());
  const stream = await application.request("$JS.API.STREAM.INFO.orders", "", patience);
  expect(stream.json()).toMatchObject({ state: { messages: 1 } });
  const overheard: string[] = [];
  application.subscribe(">", { callback: (_, { subject }) => void overheard.push(subject) });
  await application.flush();
  await expectQuorateToWork(url, directory, (user) =>
    existing === "token"
      ? login
      : { user, pass: new RegExp(`user: "${user}", password: "(.+?)"`).exec(text)?.[1] ?? "" },
  );
  await application.flush();
  expect(overheard.some((subject) => subject.startsWith("quorate."))).toBe(existing === "token");
});

it("the server does not start while the existing users are missing from the list", async () => {
  await expect(serve(root, printed("users"))).rejects.toThrow("EXISTING_USERS");
});

it("operator: users with the permissions of the nsc commands can work", async () => {
  const [operator, account] = [nkeys.createOperator(), nkeys.createAccount()];
  const { url } = await serve(
    root,
    `operator: ${jwt(operator, operator.getPublicKey(), "operator")}
resolver: MEMORY
resolver_preload: { ${account.getPublicKey()}: ${jwt(operator, account.getPublicKey(), "account")} }`,
  );
  await expectQuorateToWork(url, root, (name) => {
    const [, pub, sub] =
      new RegExp(`--name ${name} --allow-pub '(.+)' --allow-sub '(.+)'`).exec(printed("operator")) ?? [];
    const permissions = { pub: { allow: pub!.split(",") }, sub: { allow: sub!.split(",") } };
    const user = nkeys.createUser();
    return { authenticator: jwtAuthenticator(jwt(account, user.getPublicKey(), "user", permissions), user.getSeed()) };
  });
});
