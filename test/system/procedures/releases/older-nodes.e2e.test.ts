/** What a node does when it meets a process or a cluster from before the previous release. Source: docs/operations/UPGRADING.md. */
import { expect, it, onTestFinished } from "vitest";
import { previousRelease } from "../../../releases/commits.mjs";
import { release } from "../support/builds.ts";
import { firstStart } from "../support/first-start.ts";
import { commandsOf, upgrading } from "../support/pages.ts";
import { withClient } from "../support/rollbacks.ts";
import { printed } from "../support/shell.ts";
import { Site } from "../support/site.ts";
import { expectNodesOf, installRelease, upgradeNodes } from "../support/upgrades.ts";

const start = (name: string) => `quorate node --name ${name} --cluster shop --data data/${name} --members n1,n2,n3`;
const remedy = "runs a release before 0.10.0: stop all nodes";

const tooOld = "6883836b";

async function oldSite(): Promise<Site> {
  const site = new Site();
  onTestFinished(() => site.close());
  await site.open();
  await installRelease(site, tooOld);
  await firstStart(site);
  return site;
}

it("a node gives way at its directory's first start, and ignores a stray old node afterwards", async () => {
  const site = await oldSite();
  await site.runLines(["# Stop n1.", "# Install the new version.", start("n1"), "# Wait until n1 exits with CONFIG."]);
  expect(site.node("n1").output).toContain(remedy);
  await site.runLines(["# Install the old version.", start("n1"), '# Wait for "n1 ready".']);

  const upgraded = ["# Install the new version.", start("n1"), start("n2"), '# Wait for "n1 ready" and "n2 ready".'];
  await site.runLines(["# Stop the clients.", "# Stop n1, n2 and n3.", ...upgraded]);
  await site.runLines(["# Stop n1 and n2.", "# Install the old version.", start("n3")]);
  await site.runLines([...upgraded, "# Start the clients."]);
  await printed(site.node("n1"), new RegExp(`n3 ${remedy}`));
  await site.ledger.moreWrites();
  expect(await site.audit()).toEqual([]);
});

it("a cluster that was never finalized upgrades and rolls back, but no further than the previous release", async () => {
  const site = await oldSite();
  const replaceByOld = () => site.runLines(commandsOf(upgrading, "Roll back")[0]!.lines);
  await installRelease(site, previousRelease);
  await replaceByOld();
  await site.runLines(["# Stop the clients.", "# Start the clients."]);
  const heldBack = async () => (await site.ledger.client.status({ timeoutMs: 300_000 })).heldBack;
  expect(await heldBack()).toContain("adoption");

  await upgradeNodes(site);
  await withClient(site, await release(tooOld), (client) =>
    expect(client.ensemble("orders").get("key", { timeoutMs: 10_000 })).rejects.toMatchObject({
      code: "UNAVAILABLE",
      message: expect.stringContaining("upgrade this client"),
    }),
  );
  await replaceByOld();
  expectNodesOf(site, site.oldBuild);
  await site.ledger.moreWrites();
  expect([await heldBack(), await site.audit()]).toEqual([[], []]);

  await site.runLines(["# Stop the clients.", "# Stop n1, n2 and n3."]);
  await installRelease(site, tooOld);
  await site.runLines([start("n1"), "# Wait until n1 exits with CONFIG."]);
});
