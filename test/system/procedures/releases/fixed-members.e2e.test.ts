/** docs/operations/UPGRADING.md, "Fixed members": a cold upgrade of three nodes that have run without a cluster. */
import { describe, expect, it } from "vitest";
import { release } from "../support/builds.ts";
import { useSite } from "../support/procedure.ts";

const nodes = ["n1", "n2", "n3"];
const start = [
  ...nodes.map((name) => `quorate node --name ${name} --cluster shop --data data/${name} --ensemble orders=n1,n2,n3`),
  '# Wait for "n1 ready", "n2 ready" and "n3 ready".',
];

// The first of them has a data format that needs a migration.
describe.each(["996bc727", "6883836b"])("fixed members of %s", (commit) => {
  const siteOf = useSite(async (site) => {
    site.oldBuild = await release(commit);
    site.lacks = ["rules"];
    site.install("old");
  });

  it("become a cluster with all their data, which can then be administered", async () => {
    const site = siteOf();
    await site.runLines([...start, "# Start the clients."]);
    await site.ledger.moreWrites();
    await site.runLines(["# Stop the clients.", "# Stop n1, n2 and n3.", "# Install the new version.", ...start]);
    await site.runLines([
      "# Start the clients.",
      "quorate cluster finalize --cluster shop",
      "quorate cluster create-ensemble users --replicas 3 --cluster shop",
    ]);
    await site.ledger.moreWrites();
    expect(await site.audit()).toEqual([]);
    expect((await site.ledger.client.status({ timeoutMs: 300_000 })).ensembles).toMatchObject({
      orders: { views: [nodes] },
      root: { views: [nodes] },
    });
  });
});
