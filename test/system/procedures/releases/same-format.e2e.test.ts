/** The upgrade from each release of today's data format, and the rollback that docs/operations/UPGRADING.md prints. */
import { describe, it } from "vitest";
import { sameFormat } from "../../../releases/commits.mjs";
import { firstStart } from "../support/first-start.ts";
import { withHotKey } from "../support/hot-key.ts";
import { commandsOf, operations, upgrading } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { expectSingleCopies, writeSingleCopies } from "../support/rollbacks.ts";
import { expectFinalized, expectNodesOf, installRelease } from "../support/upgrades.ts";

describe.each(sameFormat.slice(-Number(process.env["QUORATE_LAST_RELEASES"] ?? Infinity)))("%s", (release) => {
  const procedure = proceduresOn(
    useSite(async (site) => {
      await installRelease(site, release);
      await firstStart(site, commandsOf(operations, "First start"));
    }),
  );

  it(
    "Upgrade: nothing is lost",
    procedure(upgrading, "Upgrade", (site, blocks) =>
      withHotKey(site, "first", async () => {
        await site.run(...blocks);
        await expectFinalized(site);
      }),
    ),
  );

  it(
    "Roll back after finalize: nothing is lost",
    procedure(upgrading, "Roll back", (site, blocks) =>
      withHotKey(site, "second", async () => {
        await expectFinalized(site);
        await writeSingleCopies(site, "second");
        await site.run(...blocks);
        expectNodesOf(site, site.oldBuild);
        await expectSingleCopies(site, "second");
      }),
    ),
  );
});
