/** The upgrade from f145fb24 and its rollbacks, as docs/operations/OLD_FORMATS.md prints them. */
import { it } from "vitest";
import { firstStart } from "../support/first-start.ts";
import { oldFormats, upgrading } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { expectSingleCopies, writeSingleCopies } from "../support/rollbacks.ts";
import { expectFinalized, expectNodesOf, installRelease, upgradeNodes } from "../support/upgrades.ts";

const procedure = proceduresOn(
  useSite(async (site) => {
    await installRelease(site, "f145fb24");
    await firstStart(site);
  }),
);

it(
  "Roll back to 0.2.0 through a backup: nothing is lost",
  procedure(oldFormats, "Roll back through a backup", async (site, blocks) => {
    await upgradeNodes(site);
    await writeSingleCopies(site, "first");
    await site.run(...blocks);
    expectNodesOf(site, site.oldBuild);
    await expectSingleCopies(site, "first");
  }),
);

it(
  "Roll back to 0.2.0 one node at a time: nothing is lost",
  procedure(oldFormats, "Roll back one node at a time", async (site, blocks) => {
    await upgradeNodes(site);
    await writeSingleCopies(site, "second");
    await site.runLines(["quorate cluster members solo --add n2,n3 --cluster shop"]);
    await site.run(...blocks);
    expectNodesOf(site, site.oldBuild);
    await expectSingleCopies(site, "second");
  }),
);

it(
  "Upgrade from f145fb24: nothing is lost",
  procedure(upgrading, "Upgrade", async (site, blocks) => {
    await site.run(...blocks);
    await expectFinalized(site);
  }),
);
