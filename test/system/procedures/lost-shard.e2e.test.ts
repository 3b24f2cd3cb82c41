// @module-tag repeats
/** The procedure of docs/operations/RECOVERY.md for a shard without any copy, under the traffic of the ledger. */
import { shardIn } from "#services/rpc/tags";
import { expect, it } from "vitest";
import { recovery } from "./support/pages.ts";
import { proceduresOn, useSite } from "./support/procedure.ts";

const procedure = proceduresOn(useSite());
const start = (node: string): string =>
  `quorate node --name ${node} --cluster shop --data data/${node} --members n1,n2,n3`;
const healthy = "until quorate cluster health --cluster shop; do sleep 1; done";

it(
  "A shard is lost: only its own writes since the backup are lost",
  procedure(recovery, "A shard is lost", async (site, blocks) => {
    const { ledger } = site;
    await site.runLines([
      ...["n1", "n2", "n3"].map(start),
      healthy,
      "quorate cluster create-keyspace orders --shards 3 --replicas 1 --cluster shop",
    ]);
    Object.assign(site, { hasKeyspace: true });
    await site.startClients();
    const from = ledger.now();
    await site.runLines(["quorate backup --out monday.backup --cluster shop"]);
    await ledger.moreWrites();
    await site.destroy("n1");
    await site.run(...blocks);
    expect(site.outputOf("quorate backup --skip")).toContain("lacks all data of orders__shard0of3");
    const isLost = (key: string): boolean => shardIn([true, false, false], key);
    ledger.excuse(["entries"], from, ledger.now(), (key) => isLost(`ledger/entry/${key}`));
    ledger.excuse(["ttls"], from, ledger.now(), (key) => isLost(`ledger/ttl/${key}`));
    ledger.excuse(["counters"], from, ledger.now(), () => isLost("ledger"));
  }),
);
