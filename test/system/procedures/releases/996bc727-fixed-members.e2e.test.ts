/** The rollback to 996bc727 of nodes that have an ensemble with fixed members, as docs/operations/OLD_FORMATS.md prints it. */
import { it } from "vitest";
import { oldFormats } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { upgradeFixedMembers } from "../support/rollbacks.ts";
import { expectNodesOf, installRelease } from "../support/upgrades.ts";

const procedure = proceduresOn(useSite((site) => installRelease(site, "996bc727")));

it(
  "Roll back to 0.3.0 with fixed members: nothing is lost",
  procedure(oldFormats, "Roll back to 0.3.0 with fixed members", async (site, blocks) => {
    await upgradeFixedMembers(site, blocks[0]);
    await site.run(...blocks);
    expectNodesOf(site, site.oldBuild);
  }),
);
