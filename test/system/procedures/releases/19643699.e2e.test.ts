/** The upgrade from 19643699 and its rollback, as docs/operations/UPGRADING.md prints them. */
import { it } from "vitest";
import { eventually } from "#test/support/cluster";
import { firstStart } from "../support/first-start.ts";
import { withHotKey } from "../support/hot-key.ts";
import { commandsOf, oldFormats, operations, upgrading } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { expectSingleCopies, writeSingleCopies } from "../support/rollbacks.ts";
import { expectFinalized, expectNodesOf, installRelease, upgradeNodes } from "../support/upgrades.ts";

const procedure = proceduresOn(
  useSite(async (site) => {
    await installRelease(site, "19643699");
    await firstStart(site, commandsOf(operations, "First start"));
  }),
);

it(
  "Roll back to 0.4.0 before finalize: nothing is lost",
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
  "Upgrade from 19643699: nothing is lost",
  procedure(upgrading, "Upgrade", (site, blocks) =>
    withHotKey(site, "second", async () => {
      await site.run(...blocks);
      await expectFinalized(site);
      // The old client's watch now meets a change of leader with write chains.
      await eventually("a leader that steps down", () =>
        site.ledger.client.admin.stepDown("hot", { timeoutMs: 120_000 }).then(
          () => true,
          (error) => {
            // On a slow machine, an election can be under way at any time.
            if (error.code === "UNAVAILABLE") return false;
            throw error;
          },
        ),
      );
    }),
  ),
);

it(
  "Roll back to 0.4.0 after finalize, through a backup: nothing is lost",
  procedure(oldFormats, "Roll back through a backup", async (site, blocks) => {
    await writeSingleCopies(site, "second");
    await site.run(...blocks);
    expectNodesOf(site, site.oldBuild);
    await expectSingleCopies(site, "second");
  }),
);
