/** The upgrade of three nodes from each data format, as docs/operations/UPGRADING.md prints it. */
import { describe, it } from "vitest";
import { firstStart, pinnedStart } from "../support/first-start.ts";
import { upgrading } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import type { Site } from "../support/site.ts";
import { expectFinalized, installRelease } from "../support/upgrades.ts";

/** The first release has no `--members`. */
async function startFirstRelease(site: Site): Promise<void> {
  const node = (name: string) => `quorate node --name ${name} --cluster shop --data data/${name}`;
  await site.runLines([`${node("n1")} --enable`, `${node("n2")} --join n1`, `${node("n3")} --join n1`]);
  await site.runLines(['# Wait for "n1 ready", "n2 ready" and "n3 ready".']);
  await firstStart(site, pinnedStart().slice(1));
}

describe.each([
  [2, "5ade1a5"],
  [3, "b3d3653"],
  [5, "996bc727"],
  [6, "19643699"],
  [6, "6883836b"],
])("format %i of %s", (format, release) => {
  const procedure = proceduresOn(
    useSite(async (site) => {
      await installRelease(site, release);
      await (format === 2 ? startFirstRelease(site) : firstStart(site));
    }),
  );

  it(
    "Upgrade with a full stop: nothing is lost",
    procedure(upgrading, "Upgrade with a full stop", async (site, blocks) => {
      await site.ledger.moreWrites();
      await site.run(...blocks);
      await expectFinalized(site);
    }),
  );
});
