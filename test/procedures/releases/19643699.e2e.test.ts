/** The upgrade from 19643699 and its rollback, as docs/operations/upgrading/0.4.0.md prints them. */
import { it } from "vitest";
import { firstStart } from "../support/first-start.ts";
import { commandsOf, operations, from040 } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { expectSingleCopies, writeSingleCopies } from "../support/rollbacks.ts";
import { expectFinalized, expectNodesOf, installRelease } from "../support/upgrades.ts";

const procedure = proceduresOn(
  useSite(async (site) => {
    await installRelease(site, "19643699");
    await firstStart(site, commandsOf(operations, "First start"));
  }),
);

it(
  "Upgrade from 19643699: nothing is lost",
  procedure(operations, "Upgrade", async (site, blocks) => {
    await site.run(...blocks);
    await expectFinalized(site);
  }),
);

it(
  "Roll back to 0.4.0: nothing is lost",
  procedure(from040, "Roll back to 0.4.0", async (site, blocks) => {
    await writeSingleCopies(site, "first");
    await site.run(...blocks);
    expectNodesOf(site, site.oldBuild);
    await expectSingleCopies(site, "first");
  }),
);
