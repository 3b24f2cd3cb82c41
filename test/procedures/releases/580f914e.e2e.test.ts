/** The upgrade from 580f914e and its rollback, as docs/operations/upgrading/0.6.0.md prints them. */
import { it } from "vitest";
import { firstStart } from "../support/first-start.ts";
import { withHotKey } from "../support/hot-key.ts";
import { commandsOf, from060, operations } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { expectSingleCopies, writeSingleCopies } from "../support/rollbacks.ts";
import { expectFinalized, expectNodesOf, installRelease } from "../support/upgrades.ts";

const procedure = proceduresOn(
  useSite(async (site) => {
    await installRelease(site, "580f914e");
    await firstStart(site, commandsOf(operations, "First start"));
  }),
);

it(
  "Upgrade from 580f914e: nothing is lost",
  procedure(operations, "Upgrade", (site, blocks) =>
    withHotKey(site, "first", async () => {
      await site.run(...blocks);
      await expectFinalized(site);
    }),
  ),
);

it(
  "Roll back to 0.6.0 after finalize: nothing is lost",
  procedure(from060, "Roll back to 0.6.0", (site, blocks) =>
    withHotKey(site, "second", async () => {
      await expectFinalized(site);
      await writeSingleCopies(site, "second");
      await site.run(...blocks);
      expectNodesOf(site, site.oldBuild);
      await expectSingleCopies(site, "second");
    }),
  ),
);
