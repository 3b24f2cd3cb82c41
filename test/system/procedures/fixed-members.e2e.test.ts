// @module-tag repeats
/** The procedure of docs/operations/BACKUPS.md that restores an ensemble with fixed members. */
import { it } from "vitest";
import { backups } from "./support/pages.ts";
import { proceduresOn, useSite } from "./support/procedure.ts";

const procedure = proceduresOn(useSite());

it(
  "Restore ensembles with fixed members: only the writes since the backup are lost",
  procedure(backups, "Restore ensembles with fixed members", async (site, [backup, restore]) => {
    site.lacks = ["rules"];
    await site.runLines(restore?.lines.filter((line) => /^(quorate node|# Wait for|# Start) /.test(line)) ?? []);
    // In a later epoch, the fencing tokens are above those with which an empty ensemble begins.
    await site.runLines(["quorate cluster step-down orders --cluster shop"]);
    await site.ledger.moreWrites();
    const from = site.ledger.now();
    await site.run(backup);
    await site.ledger.moreWrites();
    await site.destroy("n1", "n2", "n3");
    site.ledger.excuse(["entries", "ttls", "counters", "ring"], from, site.ledger.now());
    await site.run(restore);
  }),
);
