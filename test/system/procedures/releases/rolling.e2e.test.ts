/** The rolling upgrade from the previous release, and the two rollbacks that docs/operations/UPGRADING.md prints. */
import { it } from "vitest";
import { previousRelease } from "../../../releases/commits.mjs";
import { firstStart } from "../support/first-start.ts";
import { withHotKey } from "../support/hot-key.ts";
import { commandsOf, operations, upgrading } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { expectSingleCopies, writeSingleCopies } from "../support/rollbacks.ts";
import { expectFinalized, expectNodesOf, installRelease, upgradeNodes } from "../support/upgrades.ts";

const procedure = proceduresOn(
  useSite(async (site) => {
    await installRelease(site, previousRelease);
    await firstStart(site, commandsOf(operations, "First start"));
  }),
);

it(
  "Roll back before finalize: nothing is lost",
  procedure(upgrading, "Roll back", (site, blocks) =>
    withHotKey(site, "first", async () => {
      await upgradeNodes(site);
      await writeSingleCopies(site, "first");
      await site.run(...blocks);
      expectNodesOf(site, site.oldBuild);
      await expectSingleCopies(site, "first");
    }),
  ),
);

it(
  "Upgrade: nothing is lost",
  procedure(upgrading, "Upgrade", (site, blocks) =>
    withHotKey(site, "second", async () => {
      await site.run(...blocks);
      await expectFinalized(site);
    }),
  ),
);

it(
  "Roll back after finalize, through a backup: nothing is lost",
  procedure(upgrading, "Roll back through a backup", async (site, blocks) => {
    await writeSingleCopies(site, "second");
    const [stop, install, start = ""] = commandsOf(upgrading, "Roll back")[0]!.lines;
    await site.runLines([stop!, install!, start, "# Wait until n1 exits with CONFIG."]);
    await site.runLines(["# Install the new version.", start, '# Wait for "n1 ready".']);
    await site.run(...blocks);
    expectNodesOf(site, site.oldBuild);
    await expectSingleCopies(site, "second");
  }),
);
