// @module-tag repeats
/** The procedures of OPERATIONS.md and RECOVERY.md that restart, replace, add and remove nodes, on one cluster. */
import { existsSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { printed } from "./support/shell.ts";
import { eventually } from "#test/support/cluster";
import { sized } from "#test/support/short-run";
import { firstStart } from "./support/first-start.ts";
import { forNode, operations, recovery } from "./support/pages.ts";
import { proceduresOn, useSite } from "./support/procedure.ts";
import type { Site } from "./support/site.ts";

const procedure = proceduresOn(useSite());

/** A survey can miss a node on a loaded machine, but each reply has the views. */
async function membersOf(site: Site): Promise<string[][] | undefined> {
  const { ensembles } = await site.ledger.client.status({ timeoutMs: 300_000 });
  return ensembles["orders"]?.views.map((view) => view.toSorted());
}

it(
  "First start: the ensemble takes writes",
  procedure(operations, "First start", async (site, blocks) => {
    await firstStart(site, blocks);
    expect((await site.ledger.client.ensemble("orders").get("greeting", { timeoutMs: 300_000 }))?.value).toBe("hello");
  }),
);

it(
  "Stop and restart a node: a rolling restart loses nothing",
  procedure(operations, "Stop and restart a node", async (site, blocks) => {
    const before = ["n1", "n2", "n3"].map((name) => site.node(name));
    await site.run(...blocks);
    expect(before.map(({ end }) => end)).toEqual([0, 0, 0]);
  }),
);

// Either of the two printed signals must protect the data alone, so each round ignores one. The short run ignores only the verdict.
it(
  "Replace a lost disk: replacing all three in turn loses nothing",
  procedure(recovery, "Replace a lost disk", async (site, [block]) => {
    const ignoredSignals = ["until quorate cluster health", ...sized([], ["# Wait for"])];
    for (const ignored of ignoredSignals) {
      const lines = block?.lines.filter((line) => !line.startsWith(ignored)) ?? [];
      expect(lines).toHaveLength((block?.lines.length ?? 0) - 1);
      await site.kill("n1");
      for (const node of ["n1", "n2"]) await site.runLines(lines.map((line) => forNode(line, "n3", node)));
      await site.run(block);
      expect(await site.audit()).toEqual([]);
    }
    expect(await membersOf(site)).toEqual([["n1", "n2", "n3"].map((node) => `${node}#${ignoredSignals.length + 1}`)]);
  }),
);

it(
  "Without downtime: clients and their watch move with the nodes",
  procedure(operations, "Without downtime", async (site, blocks) => {
    const [old, client] = [site.newestServer(), site.ledger.client];
    await site.run(...blocks);
    expect(old.end).toBeDefined();
    expect(site.ledger.client).toBe(client);
  }),
);

it(
  "With downtime: nothing is lost",
  procedure(operations, "With downtime", (site, blocks) => site.run(...blocks)),
);

it(
  "A second cluster was created: only the second one's writes are lost",
  procedure(recovery, "A second cluster was created", async (site, blocks) => {
    await site.kill("n2", "n3");
    await site.destroy("n1");
    await site.start("quorate node --name n1 --cluster shop --data data/n1 --enable");
    await printed(site.node("n1"), /^n1 ready$/m);
    await site.runLines([
      "quorate cluster create-ensemble strays --members n1 --cluster shop",
      "quorate kv put strays stray 1 --cluster shop",
    ]);
    await site.run(...blocks);
    // The ledger's clients belong to the first cluster, so they accept no acknowledgement of the second.
    site.ledger.excuseFailures("SPLIT_CLUSTER");
    expect(readFileSync(site.path("second.backup"), "utf8")).toContain('"key":"stray"');
  }),
);

it(
  "A majority is lost for good: only what n3 lacks is lost",
  procedure(recovery, "A majority is lost for good", async (site, blocks) => {
    // When n3 is ready after its restart, it has all that was acknowledged before. It misses the writes while it is killed.
    const from = site.ledger.now();
    await site.ledger.ringIsReplicated();
    const start = "quorate node --name n3 --cluster shop --data data/n3 --members n1,n2,n3";
    await site.runLines(["# Stop n3.", start, '# Wait for "n3 ready".']);
    await site.kill("n3");
    await site.ledger.moreWrites();
    await site.destroy("n1", "n2");
    site.ledger.excuse(["entries", "ttls", "counters", "ring"], from, site.ledger.now());
    await site.start(start);
    // Without a majority n3 does not become ready, and a recovery fails while its copies are still offline.
    await eventually("the copies of n3 answer", async () => {
      const { ensembles } = await site.ledger.client.status({ timeoutMs: 300_000 });
      return ["root", "orders"].every((name) => ensembles[name]?.peers.some(({ state }) => state !== "offline"));
    });
    await site.run(...blocks);
    expect(site.outputOf("quorate kv get orders greeting")).toContain("hello");
    expect((await membersOf(site))?.flat()).toHaveLength(3);
  }),
);

it(
  "Add and remove nodes: n4 takes the place of n1",
  procedure(operations, "Add and remove nodes", async (site, blocks) => {
    await site.run(...blocks);
    expect(existsSync(site.path("data/n1"))).toBe(false);
    expect((await membersOf(site))?.flat().map((member) => member.slice(0, 2))).toEqual(["n2", "n3", "n4"]);
  }),
);
