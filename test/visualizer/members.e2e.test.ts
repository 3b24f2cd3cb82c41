/** The page leaves out a silent node only if the cluster has removed it. */
import { expect, it, onTestFinished } from "vitest";
import { catalogue } from "#machines/catalogue";
import { emptyState } from "#protocol/cluster/cluster-state";
import { membersReport } from "#services/node/inspector-reports";
import { launchChromium } from "#test/support/chromium";
import { startInspector } from "#visualizer/server/server";
import { clock, random, ScriptedBus, TracingNode } from "./support.ts";

it("calls a silent node gone if it is a member, has been wiped or has not joined yet", async () => {
  const bus = new ScriptedBus();
  const log = { write: () => {} };
  const inspector = await startInspector({ bus, clock, random, port: 0, machines: catalogue, cluster: "shop", log });
  onTestFinished(() => inspector.close());
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const page = await browser.context.newPage();
  await page.goto(inspector.url);
  await page.locator('[data-connection="open"]').waitFor();

  const empty = emptyState("shop", true);
  const nodes = ["live", "member", "wiped"].map((name) => ({ name, incarnation: 2, instance: name, leaving: false }));
  const removed = ["removed", "wiped"].map((name) => ({ name, incarnation: 1 }));
  const context = membersReport({ ...empty, members: { ...empty.members, nodes }, removed });
  let running = ["live", "joining", "member", "removed", "wiped"].map(
    (name) => new TracingNode(bus, catalogue.peer!, name, []),
  );
  const timer = setInterval(() => {
    for (const node of running)
      node.send([node.record({ kind: "snapshot", machine: "locks", actor: `members:${node.name}`, context })]);
  }, 200);
  onTestFinished(() => clearInterval(timer));
  await page.locator(".nodes", { hasText: "5 nodes live" }).waitFor();

  running = running.slice(0, 1);
  await page.locator('[data-node="wiped"].gone').waitFor();
  const gone = page.locator('[data-node].gone:not([data-node="live"])');
  await expect
    .poll(() => gone.allInnerTexts(), { timeout: 300_000 })
    .toEqual(["joining: gone", "member: gone", "wiped: gone"]);
});
