/** What a node and a client say when the NATS server denies them their subjects (docs/operations/ACCESS.md). */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { connect, startNode } from "#api/quorate";
import { eventually } from "#test/support/suites/bus";
import { startTestNats } from "#test/support/nats-server";

async function serverWith(permissions: string) {
  const directory = mkdtempSync(join(tmpdir(), "quorate-denied-"));
  const file = join(directory, "nats.conf");
  const users = (text: string): string =>
    `authorization { users: [{ user: "a.b", password: pw, permissions: { ${text} } }] }`;
  writeFileSync(file, users(permissions));
  // A reload is refused unless the file repeats the name that the server was started with.
  let name: string | undefined;
  const server = await startTestNats({ args: ["-c", file], log: (line) => (name ??= /Name: +(\S+)/.exec(line)?.[1]) });
  onTestFinished(() => server.stop().then(() => rmSync(directory, { recursive: true })));
  const reload = (text: string): void => {
    writeFileSync(file, `server_name: "${name}"\n${users(text)}`);
    process.kill(server.pid, "SIGHUP");
  };
  return { reload, login: { cluster: "shop", servers: server.url, nats: { user: "a.b", pass: "pw" } } };
}

const deny = (subject: string): string => `subscribe: { deny: ["${subject}"] }`;

it.each(["quorate.shop.>", "quorate.shop.client.>"])("a node is not ready while it is denied %s", async (subject) => {
  const { login, reload } = await serverWith(deny(subject));
  const ensembles = { orders: { members: ["n1"] } };
  const node = await startNode({
    ...login,
    name: "n1",
    dataDir: "n1",
    backend: "memory",
    ensembles,
    logLevel: "silent",
  });
  onTestFinished(() => node.stop());
  const denial = expect.stringMatching(/n1 may not subscribe to .*quorate\.shop\.client\.n1/);
  expect(node.status().problems).toContainEqual(denial);
  await expect(node.ready("orders", { timeoutMs: 2500 })).rejects.toMatchObject({ code: "UNAVAILABLE" });

  reload(deny("quorate.shop.watch.>"));
  await node.ready("orders", { timeoutMs: 600_000 });
  await eventually(() => expect(node.status().problems).toEqual([]));

  reload(deny(subject));
  await eventually(() => expect(node.status().problems).toContainEqual(denial));
});

it("a client whose login gives it no user's name is told how to pass one", async () => {
  const { login } = await serverWith(`publish: ["quorate.shop.discover.app"]`);
  const client = await connect(login);
  onTestFinished(() => client.close());
  await expect(client.ensemble("orders").get("key")).rejects.toThrow(/discover\.any.*--user/);
});
