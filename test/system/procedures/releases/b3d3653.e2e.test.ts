/** The upgrade from b3d3653 and its rollbacks, as docs/operations/OLD_FORMATS.md prints them. */
import { expect, it } from "vitest";
import { firstStart } from "../support/first-start.ts";
import { oldFormats, upgrading } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { expectFinalized, expectNodesOf, installRelease, upgradeNodes } from "../support/upgrades.ts";

const procedure = proceduresOn(
  useSite(async (site) => {
    await installRelease(site, "b3d3653");
    await firstStart(site);
  }),
);

it(
  "Roll back to 0.1.0: nothing is lost",
  procedure(oldFormats, "Roll back one node at a time", async (site, blocks) => {
    await upgradeNodes(site);
    await site.run(...blocks);
    expectNodesOf(site, site.oldBuild);
  }),
);

it(
  "Roll back through a backup: nothing is lost",
  procedure(oldFormats, "Roll back through a backup", async (site, blocks) => {
    await upgradeNodes(site);
    await site.run(...blocks);
    expect(site.outputOf("quorate backup")).not.toContain("warning");
    expectNodesOf(site, site.oldBuild);
  }),
);

it(
  "Upgrade from b3d3653: nothing is lost",
  procedure(upgrading, "Upgrade", async (site, blocks) => {
    await site.run(...blocks);
    await expectFinalized(site);
  }),
);
