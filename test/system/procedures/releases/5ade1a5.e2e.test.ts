/** The upgrade from 5ade1a5 and its rollback, as docs/operations/OLD_FORMATS.md prints them. That release stores only entries and the ring. */
import { existsSync } from "node:fs";
import { expect, it } from "vitest";
import { pinnedStart } from "../support/first-start.ts";
import { allKinds } from "../support/kinds.ts";
import { commandsOf, oldFormats } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { expectFinalized, expectNodesOf, installRelease } from "../support/upgrades.ts";

const procedure = proceduresOn(
  useSite(async (site) => {
    await installRelease(site, "5ade1a5");
    const start = commandsOf(oldFormats, "Roll back to the first release")[1]?.lines ?? [];
    await site.runLines(start.filter((line) => !line.includes("clients")));
    await site.run(pinnedStart()[1]);
    await site.startClients();
  }),
);

it(
  "Rolling back to 5ade1a5: only the writes since the upgrade are lost",
  procedure(oldFormats, "Roll back to the first release", async (site, blocks) => {
    await site.ledger.moreWrites();
    await site.ledger.pause();
    const from = site.ledger.now();
    await site.run(commandsOf(oldFormats, "From the first release")[0]);
    expect(await site.audit()).toEqual([]);
    await site.ledger.pause();
    site.ledger.excuse(allKinds, from, site.ledger.now());
    await site.run(...blocks);
    expectNodesOf(site, site.oldBuild);
  }),
);

it(
  "From the first release: nothing is lost",
  procedure(oldFormats, "From the first release", async (site, blocks) => {
    await site.run(...blocks);
    await expectFinalized(site);
    expect(existsSync(site.path("data/n1/format-2"))).toBe(false);
  }),
);
