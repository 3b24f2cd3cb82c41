/** The rollback to b3d3653 of nodes that have an ensemble with fixed members, as docs/operations/OLD_FORMATS.md prints it. */
import { it } from "vitest";
import { oldFormats } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { upgradeFixedMembers } from "../support/rollbacks.ts";
import { expectNodesOf, installRelease } from "../support/upgrades.ts";

const procedure = proceduresOn(useSite((site) => installRelease(site, "b3d3653")));

it(
  "Roll back with fixed members: only the order of fencing tokens is lost",
  procedure(oldFormats, "Roll back to 0.2.0 or 0.1.0 with fixed members", async (site, blocks) => {
    await upgradeFixedMembers(site, blocks[0]);
    site.ledger.excuse(["tokens"], 0, site.ledger.now());
    await site.run(...blocks);
    expectNodesOf(site, site.oldBuild);
  }),
);
