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

  it("become a cluster with all their data, which can be administered, and in which the old release does not start", async () => {
    const site = siteOf();
    await site.runLines([...start, "# Start the clients."]);
    await site.ledger.moreWrites();
    await site.runLines(["# Stop the clients.", "# Stop n1, n2 and n3.", "# Install the new version.", ...start]);
    // The old release would run the ensemble outside the cluster again.
    await site.runLines(["# Stop n1, n2 and n3.", "# Install the old version.", ...start.slice(0, -1)]);
    await site.runLines(nodes.map((name) => `# Wait until ${name} exits with CONFIG.`));
    await site.runLines([
      "# Install the new version.",
      ...start,
      "# Start the clients.",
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
