/** The dashboard and the alerts of deploy/ on a real Prometheus, which scrapes real nodes at its default interval. */
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { connect, startNode } from "#api/quorate";
import { unpackPackages } from "#cli/up/debian-packages";
import { freePort } from "#test/support/ports";
import { startTestNats } from "#test/support/nats-server";
import { fromConda, read, root, run, start, workspace } from "./programs.ts";

const cwd = workspace();
const rules = read("deploy/prometheus-alerts.yaml");

async function startNodes() {
  const nats = await startTestNats();
  onTestFinished(() => nats.stop());
  const targets = [];
  const nodes = [];
  for (const name of ["n1", "n2", "n3"]) {
    const target = `127.0.0.1:${await freePort()}`;
    const flags = `--name ${name} --data ${name} --cluster shop --members n1,n2,n3 --nats ${nats.url} --metrics ${target}`;
    nodes.push(start([process.execPath, join(root, "dist/cli/main.js"), "node", ...flags.split(" ")], { cwd }));
    targets.push(target);
  }
  for (const node of nodes) await node.prints(/^n\d ready$/m);
  const client = await connect({ cluster: "shop", servers: nats.url, timeoutMs: 60_000 });
  onTestFinished(() => client.close());
  await client.admin.ensureEnsemble("orders", { replicas: 3 });
  return { targets, store: client.ensemble("orders"), ring: client.ring("carts"), servers: nats.url };
}

/** Only embedded nodes have own commands, so a second cluster gives their metrics. */
async function startEmbedded(servers: string) {
  const cluster = { cluster: "limits", servers };
  const own = { name: "e1", members: ["e1"], dataDir: join(cwd, "e1"), vnodeCommands: { attempt: () => true } };
  const node = await startNode({ ...cluster, ...own, logLevel: "silent" });
  onTestFinished(() => node.stop());
  const port = await freePort();
  const server = createServer((_, response) => {
    response.setHeader("content-type", "text/plain; version=0.0.4");
    void node.metrics().then((text) => response.end(text));
  }).listen(port, "127.0.0.1");
  onTestFinished(() => void server.close());
  const client = await connect({ ...cluster, timeoutMs: 60_000 });
  onTestFinished(() => client.close());
  return { target: `127.0.0.1:${port}`, ring: client.ring("limits") };
}

it("each query of the dashboard, and each metric of an alert, has data", async () => {
  const bin = await fromConda(cwd, "prometheus");
  const { targets, store, ring, servers } = await startNodes();
  const embedded = await startEmbedded(servers);
  const config = {
    rule_files: [join(root, "deploy/prometheus-alerts.yaml")],
    scrape_configs: [
      { job_name: "quorate", static_configs: [{ targets }] },
      { job_name: "embedded", static_configs: [{ targets: [embedded.target] }] },
    ],
  };
  writeFileSync(join(cwd, "prometheus.yml"), JSON.stringify(config));
  const address = `127.0.0.1:${await freePort()}`;
  await start([join(bin, "prometheus"), `--web.listen-address=${address}`], { cwd }).prints(/Server is ready/);
  const ask = async (path: string) => (await (await fetch(`http://${address}/api/v1/${path}`)).json()).data;

  const panels: { targets: { expr: string }[] }[] = JSON.parse(read("deploy/grafana.json")).panels;
  const queries = [
    // Only the embedded cluster has own commands. Grafana gives a variable without values the empty text.
    ...panels
      .flatMap((panel) => panel.targets.map(({ expr }) => expr))
      .map((expr) => expr.replaceAll("$job", expr.includes("ring_command") ? "embedded" : "quorate"))
      .map((expr) => expr.replaceAll("$namespace", "")),
    ...rules.match(/quorate_\w+/g)!,
  ];
  const withoutData = async () => {
    await store.put("key", 1);
    await store.get("key");
    await ring.put("key", 1);
    await ring.get("key");
    await embedded.ring.command("key", "attempt", null);
    const answers = await Promise.all(queries.map((query) => ask(`query?query=${encodeURIComponent(query)}`)));
    return queries.filter((_, at) => !answers[at].result.some(({ value }) => Number.isFinite(Number(value[1]))));
  };
  await expect.poll(withoutData, { interval: 2000, timeout: 400_000 }).toEqual([]);
  const loaded: { health: string; state: string }[] = (await ask("rules")).groups[0].rules;
  expect(loaded).toHaveLength(rules.match(/- (alert|record):/g)!.length);
  expect(loaded.filter(({ health, state }) => health !== "ok" || state === "firing")).toEqual([]);
});

it("promtool shows each alert firing", async () => {
  // The package of conda-forge lacks promtool.
  const home = join(cwd, "debian");
  await unpackPackages({ packages: ["promtool"], home, program: "usr/bin/promtool", progress: () => undefined }).catch(
    // Before Debian 13, the program is in the server's package.
    () => unpackPackages({ packages: ["prometheus"], home, program: "usr/bin/promtool", progress: () => undefined }),
  );
  const cases = "test/system/platforms/alerts.yaml";
  expect(new Set(read(cases).match(/(?<=alertname=")\w+/g))).toEqual(new Set(rules.match(/(?<=- alert: )\w+/g)));
  expect(await run([join(home, "usr/bin/promtool"), "test", "rules", join(root, cases)])).toContain("SUCCESS");
});
