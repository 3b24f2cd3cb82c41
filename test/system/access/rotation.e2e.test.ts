/** The steps of docs/operations/ACCESS.md, "Change a password", on a real server and under load. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { connect } from "#api/quorate";
import { natsConfig } from "#cli/commands/nats-config";
import { thisBuild } from "#test/system/procedures/support/builds";
import { endOf, type Job, printed, Shell } from "#test/system/procedures/support/shell";
import { eventually } from "#test/support/cluster";
import { freePort } from "#test/support/ports";

const names = ["n1", "n2", "n3"];
const settings = thisBuild.settings.map((one) => `--set ${one}`).join(" ");

it("nodes and clients move to a second user, and no call fails", async () => {
  const shell = new Shell();
  const file = join(shell.directory, "nats.conf");
  const port = await freePort();
  const url = `nats://127.0.0.1:${port}`;
  let config = natsConfig({ cluster: "shop", users: ["nodes", "app", "ops"], port });
  const entryOf = (user: string) => new RegExp(`\\{ user: "${user}",.*?\\} \\}\\n`, "s").exec(config)![0];
  const loginOf = (user: string) => ({ user, pass: /password: "(.+?)"/.exec(entryOf(user))![1] });
  writeFileSync(file, config);
  onTestFinished(() => shell.close());
  const server = shell.start("exec nats-server --addr 127.0.0.1 -c nats.conf", thisBuild, {});
  await printed(server, /Server is ready/);
  const countReloads = () => server.output.split("Reloaded server configuration").length;

  async function reload(users: string[], change: (user: string) => string): Promise<void> {
    for (const user of users) config = config.replace(entryOf(user), change(user));
    const before = countReloads();
    writeFileSync(file, config);
    server.signal("SIGHUP");
    await eventually("the server has reloaded", () => countReloads() > before);
  }
  const nodes = new Map<string, Job>();
  async function start(name: string, user: string): Promise<void> {
    const options = { cluster: "shop", servers: [url], nats: loginOf(user), node: { name, members: names } };
    writeFileSync(join(shell.directory, `${name}.json`), JSON.stringify(options));
    nodes.set(name, shell.start(`exec quorate node --config ${name}.json --data ${name} ${settings}`, thisBuild, {}));
    await printed(nodes.get(name)!, /^n\d ready$/m);
  }
  async function clientOf(login: string, user: string) {
    const client = await connect({
      cluster: "shop",
      servers: url,
      nats: loginOf(login),
      user,
      timeoutMs: 120_000,
    });
    onTestFinished(() => client.close());
    return client;
  }

  await Promise.all(names.map((name) => start(name, "nodes")));
  const operator = await clientOf("ops", "ops");
  await operator.admin.setAccess("app", { write: ["orders/*"] });
  await operator.admin.ensureEnsemble("orders", { replicas: 3 });
  const isHealthy = () =>
    eventually("the cluster is healthy", async () => (await operator.health()).problems.length === 0);
  await isHealthy();
  let store = (await clientOf("app", "app")).ensemble("orders");
  let [written, isLoading] = [0, true];
  const failures: unknown[] = [];
  const load = (async () => {
    while (isLoading) await store.put("count", ++written);
  })().catch((error: unknown) => failures.push(error));
  const moreWrites = (from = written) =>
    eventually("more puts have ended", () => written > from + 2 || failures.length > 0);

  const copyOf = (user: string) => entryOf(user).replace(/user: .*, perm/, `user: "${user}2", password: "new", perm`);
  await reload(["nodes", "app"], (user) => entryOf(user) + copyOf(user));
  for (const name of names) {
    nodes.get(name)!.signal("SIGTERM");
    await endOf(nodes.get(name)!);
    await start(name, "nodes2");
    await isHealthy();
  }
  store = (await clientOf("app2", "app")).ensemble("orders");
  await moreWrites();
  await reload(["nodes", "app"], () => "");
  await moreWrites();
  isLoading = false;
  await load;

  expect(failures).toEqual([]);
  expect((await store.get("count"))?.value).toBe(written);
  expect([...nodes.values()].filter(({ output }) => output.includes("connection to NATS is lost"))).toEqual([]);
});
