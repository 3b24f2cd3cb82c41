/** The upgrade from 153b2fae and its rollback, as docs/operations/upgrading/0.5.0.md prints them. */
import { it } from "vitest";
import { firstStart } from "../support/first-start.ts";
import { withHotKey } from "../support/hot-key.ts";
import { commandsOf, from050, operations } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { expectSingleCopies, writeSingleCopies } from "../support/rollbacks.ts";
import { expectFinalized, expectNodesOf, installRelease } from "../support/upgrades.ts";

const procedure = proceduresOn(
  useSite(async (site) => {
    await installRelease(site, "153b2fae");
    await firstStart(site, commandsOf(operations, "First start"));
  }),
);

it(
  "Upgrade from 153b2fae: nothing is lost",
  procedure(operations, "Upgrade", (site, blocks) =>
    withHotKey(site, "first", async () => {
      await site.run(...blocks);
      await expectFinalized(site);
    }),
  ),
);

it(
  "Roll back to 0.5.0 after finalize, in place: nothing is lost",
  procedure(from050, "Roll back to 0.5.0", (site, blocks) =>
    withHotKey(site, "second", async () => {
      await writeSingleCopies(site, "second");
      await site.run(...blocks);
      expectNodesOf(site, site.oldBuild);
      await expectSingleCopies(site, "second");
    }),
  ),
);
