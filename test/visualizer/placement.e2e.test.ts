/** The view of nodes, zones and moves, in a real browser. */
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { placementViewOf } from "#cli/inspect/placement-command";
import { catalogue } from "#machines/catalogue";
import type { ClusterStatus } from "#services/types/public-types";
import { placementCommand } from "#visualizer/cluster/placement-view";
import { startInspector } from "#visualizer/server/server";
import { launchChromium, type TestBrowser } from "#test/support/chromium";
import { eventually } from "#test/support/cluster";
import { startInspectedCluster } from "./memory-cluster.ts";
import { clock, random, ScriptedBus, TracingNode } from "./support.ts";
import { showView } from "./views.ts";
import { faultsOf } from "./faults.ts";

let browser: TestBrowser;
let page: Page;
beforeAll(async () => {
  browser = await launchChromium();
  page = await browser.context.newPage();
});
afterAll(() => browser.close());

it("follows the replicas and leaders of a cluster, and shows a node that is down", async () => {
  const { nodes, client, inspector } = await startInspectedCluster();
  await page.goto(inspector.url);
  await showView(page, "nodes");
  await page.locator('[data-placed-node="n3"][data-state="running"][data-replicas="2"]').waitFor();
  await client.admin.ensureEnsemble("solo", { members: ["n1"] }, { timeoutMs: 300_000 });
  await page.locator('[data-placed-node="n1"][data-replicas="3"]:not([data-leaders="0"])').waitFor();
  nodes.get("n3")!.kill();
  await page.locator('[data-placed-node="n3"][data-state="down"][data-leaders="0"]').waitFor();
  await expect.poll(() => page.getByRole("region", { name: "Moves" }).innerText()).toContain("No replica is moving.");
});

it("shows a keyspace as one row that opens, and its keys as one list", async () => {
  const { client, inspector } = await startInspectedCluster();
  await client.admin.ensureKeyspace("shop", { shards: 4 }, { timeoutMs: 300_000 });
  for (const key of ["apple", "bread", "cheese", "dates"]) await client.keyspace("shop").put(key, 1);
  await page.goto(inspector.url);
  await showView(page, "cluster");
  const row = page.locator('[data-keyspace="shop"]');
  await row.locator('[data-shards="4"]').nth(2).waitFor();
  const shardCells = page.locator('[data-cell^="peer shop__shard"]');
  expect(await shardCells.count()).toBe(0);
  await row.getByRole("button", { name: "shop" }).click();
  await shardCells.nth(11).waitFor();
  await showView(page, "keys");
  await page.getByLabel("Ensemble", { exact: true }).selectOption("shop");
  for (const key of ["apple", "bread", "cheese", "dates"]) await page.getByText(key, { exact: true }).first().waitFor();
});

it("groups the nodes by zone, and shows each move with its progress", async () => {
  const ensemble = { leader: "n1", epoch: 1, views: [["n1", "n2", "n3"]], peers: [] };
  const status: ClusterStatus = {
    ...{ cluster: "shop", enabled: true, nodes: ["n1", "n2", "n3", "n4"], heldBack: [], leaderChanges: [] },
    ensembles: { orders: ensemble, users: ensemble },
    versions: { n1: null, n2: null, n4: null },
    zones: { n1: "east", n2: "west", n3: "east" },
    leaving: ["n2"],
    paused: true,
    moves: [
      { ensemble: "orders", add: "n4", remove: "n3", reason: "lost", copied: 0.426 },
      { ensemble: "users", add: null, remove: "n2", reason: "<b>new</b>" },
    ],
  };
  const run = async () => JSON.parse(JSON.stringify(placementViewOf(status)));
  const inspector = await startInspector({
    ...{ bus: new ScriptedBus(), clock, random, port: 0, machines: catalogue, cluster: "shop" },
    commands: { [placementCommand]: { changes: false, args: [], run } },
    log: { write: () => {} },
  });
  onTestFinished(() => inspector.close());
  await page.goto(inspector.url);
  await showView(page, "nodes");
  await page.locator("[data-paused]").waitFor();
  const texts = async (selector: string) =>
    (await page.locator(selector).allInnerTexts()).map((text) => text.replaceAll(/[\s–]+/g, " ").trim());
  expect(await texts('[data-zone="east"] tbody tr')).toEqual(["n1 running 2 2", "n3 down 2 0"]);
  expect(await texts('[data-zone="west"] tbody tr')).toEqual(["n2 leaving 2 0"]);
  expect(await texts('[data-zone=""] tbody tr')).toEqual(["n4 running 0 0"]);
  expect(await texts("[data-move]")).toEqual([
    "orders from n3 to n4 its node is lost, 42 % copied",
    "users from n2 <b>new</b>",
  ]);
  await expect
    .poll(() => page.getByRole("progressbar", { name: "Copy of orders" }).getAttribute("value"))
    .toBe("0.426");
});

it("shows the whole name of each node", async () => {
  const nodes = ["db-eu-west-1a-01", "db-eu-west-1a-02"];
  const status: ClusterStatus = {
    ...{ cluster: "shop", enabled: true, nodes, heldBack: [], leaderChanges: [], ensembles: {} },
    versions: Object.fromEntries(nodes.map((node) => [node, null])),
  };
  const run = async () => JSON.parse(JSON.stringify(placementViewOf(status)));
  const inspector = await startInspector({
    ...{ bus: new ScriptedBus(), clock, random, port: 0, machines: catalogue, cluster: "shop" },
    commands: { [placementCommand]: { changes: false, args: [], run } },
    log: { write: () => {} },
  });
  onTestFinished(() => inspector.close());
  await page.goto(inspector.url);
  await showView(page, "nodes");
  await page.locator("[data-placed-node]").first().waitFor();
  const cut = `[...document.querySelectorAll(".zone .badge")].filter((one) => one.scrollWidth > one.clientWidth).length`;
  await expect.poll(() => page.evaluate(cut)).toBe(0);
});

it("keeps the minimap off the states", async () => {
  const { inspector } = await startInspectedCluster();
  await page.setViewportSize({ width: 1240, height: 760 });
  onTestFinished(() => page.setViewportSize({ width: 1440, height: 900 }));
  await page.goto(inspector.url);
  // The whole chart fits, so there is a minimap only after a zoom.
  await page.locator('[data-token][data-at="leading"]').waitFor();
  await page.locator(".chart-view").press("+");
  await eventually("the minimap covers no state, or has shrunk", async () => {
    const a = (await page.locator(".minimap").boundingBox())!;
    const boxes = await Promise.all((await page.locator(".state > .box").all()).map((one) => one.boundingBox()));
    const isClear = (b: typeof a): boolean =>
      a.x + a.width <= b.x || b.x + b.width <= a.x || b.y + b.height <= a.y || a.y + a.height <= b.y;
    return a.width <= 32 || boxes.every((box) => isClear(box!));
  });
});

it("fits 12 nodes and 200 ensembles into the table, with a lost ensemble first", async () => {
  const bus = new ScriptedBus();
  const inspector = await startInspector({
    bus,
    clock,
    random,
    port: 0,
    machines: catalogue,
    cluster: "shop",
    log: { write: () => {} },
  });
  onTestFinished(() => inspector.close());
  await page.setViewportSize({ width: 1440, height: 900 });
  await page.goto(inspector.url);
  await page.locator('[data-connection="open"]').waitFor();
  const rows = Array.from({ length: 199 }, (_, at) => [
    `orders-${at}`,
    ...[0, 1, 2].map((step) => `n${1 + ((at + step) % 11)}`),
  ]);
  const lines = [...rows.map((row) => row.join(" ")), "users n12"];
  const nodes = Array.from({ length: 11 }, (_, at) => new TracingNode(bus, catalogue.peer!, `n${at + 1}`, []));
  const report = (node: TracingNode): void =>
    node.send([
      node.record({ kind: "snapshot", machine: "locks", actor: `members:${node.name}`, context: { lines } }),
      ...rows
        .filter((row) => row.includes(node.name))
        .map(([name, leader]) =>
          node.record({
            kind: "snapshot",
            actor: `peer:${name}/${node.name}`,
            after: [leader === node.name ? "leading" : "following"],
            context: { epoch: 1 },
          }),
        ),
    ]);
  const timer = setInterval(() => nodes.forEach(report), 500);
  onTestFinished(() => clearInterval(timer));
  await page.locator('.grid tr:first-child .gone[data-cell="peer users n12"]').waitFor();
  await expect.poll(() => page.locator(".grid tbody tr").count()).toBe(200);
  const [table, frame] = [await page.locator(".grid").boundingBox(), await page.locator(".scroll-x").boundingBox()];
  expect(table!.width).toBeLessThanOrEqual(frame!.width);
  await page.getByLabel("Find in the table").fill("orders-19");
  await page.locator(".grid tbody tr").nth(10).waitFor({ state: "detached" });
  expect(await faultsOf(page)).toEqual([]);
});
