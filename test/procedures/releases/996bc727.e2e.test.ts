/** The upgrade from 996bc727 and its rollback, as docs/operations/UPGRADING.md prints them. */
import { it } from "vitest";
import { firstStart } from "../support/first-start.ts";
import { operations, upgrading } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { expectFinalized, expectNodesOf, installRelease, upgradeNodes } from "../support/upgrades.ts";

const procedure = proceduresOn(
  useSite(async (site) => {
    await installRelease(site, "996bc727");
    await firstStart(site);
  }),
);

it(
  "Roll back to 0.3.0: nothing is lost",
  procedure(upgrading, "Roll back in place", async (site, blocks) => {
    await upgradeNodes(site);
    await site.run(...blocks);
    expectNodesOf(site, site.oldBuild);
  }),
);

it(
  "Upgrade from 996bc727: nothing is lost",
  procedure(operations, "Upgrade", async (site, blocks) => {
    await site.run(...blocks);
    await expectFinalized(site);
  }),
);
