/** What a node does when it meets one from before the previous release. Source: docs/operations/UPGRADING.md. */
import { expect, it, onTestFinished } from "vitest";
import { firstStart } from "../support/first-start.ts";
import { printed } from "../support/shell.ts";
import { Site } from "../support/site.ts";
import { installRelease } from "../support/upgrades.ts";

const start = (name: string) => `quorate node --name ${name} --cluster shop --data data/${name} --members n1,n2,n3`;
const remedy = "runs a release before 0.10.0: stop all nodes";

it("a node gives way at its directory's first start, and ignores a stray old node afterwards", async () => {
  const site = new Site();
  onTestFinished(() => site.close());
  await site.open();
  await installRelease(site, "6883836b");
  await firstStart(site);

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
