// @module-tag repeats
/** The procedure of docs/operations/RECOVERY.md for the loss of three nodes of five. */
import { expect, it } from "vitest";
import { eventually } from "#test/support/cluster";
import { recovery } from "./support/pages.ts";
import { proceduresOn, useSite } from "./support/procedure.ts";

const procedure = proceduresOn(useSite());
const start = (node: string): string =>
  `quorate node --name ${node} --cluster shop --data data/${node} --members n1,n2,n3`;
const healthy = "until quorate cluster health --cluster shop; do sleep 1; done";

it(
  "Two of five survive: the cluster becomes healthy with all replicas",
  procedure(recovery, "Two of five survive", async (site, blocks) => {
    const { ledger } = site;
    await site.runLines([
      ...["n1", "n2", "n3", "n4", "n5"].map(start),
      '# Wait for "n4 ready" and "n5 ready".',
      healthy,
      "quorate cluster create-ensemble orders --replicas 5 --cluster shop",
    ]);
    await site.startClients();
    const from = ledger.now();
    // A node that is ready after a restart has all that was acknowledged before.
    await site.runLines(["# Stop n4 and n5.", start("n4"), start("n5"), healthy]);
    await site.destroy("n1", "n2", "n3");
    ledger.excuse(["entries", "ttls", "counters"], from, ledger.now());
    // Some keys of the ring had all three copies on the lost nodes.
    ledger.excuse(["ring"], 0, ledger.now());
    const ensembles = async () => Object.values((await ledger.client.status({ timeoutMs: 300_000 })).ensembles);
    await eventually("the survivors have no leader", async () =>
      (await ensembles()).every(({ leader }) => leader === null),
    );
    await site.run(...blocks);
    expect((await ensembles()).map(({ views }) => views.flat().length)).toEqual([5, 5]);
  }),
);
