/** A cluster with users on three NATS servers, from its first start to a restore, with only the manual's commands. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { connect } from "#api/quorate";
import type { QuorateClient } from "#services/types/public-types";
import { eventually } from "#test/support/cluster";
import { firstStart } from "./support/first-start.ts";
import { inBatches, surely } from "./support/kinds.ts";
import { backups, commandsOf, operations } from "./support/pages.ts";
import { proceduresOn, useSite } from "./support/procedure.ts";
import type { Site } from "./support/site.ts";

const sharedSite = useSite();
const procedure = proceduresOn(sharedSite);

const accountCount = 8;
const ids = Array.from({ length: 40 }, (_, n) => String(n));
/** These entries lie between the accounts and the payments, and take a restore many writes. */
const fillers = Array.from({ length: 3000 }, (_, n) => `shop/filler/${n}`);

async function application(site: Site): Promise<QuorateClient> {
  const client = await connect({ cluster: "shop", servers: site.natsUrl, nats: site.loginOf("app"), log: () => {} });
  onTestFinished(() => client.close());
  return client;
}

/** Moves money between two accounts. The result differs each time that the function commits. */
function pay(client: QuorateClient, id: string): Promise<unknown> {
  const [from, to] = [0, 1].map((step) => `shop/account/${(Number(id) + step) % accountCount}`) as [string, string];
  return surely(() =>
    client.ensemble<number>("orders").transaction(
      async (tx) => {
        const balance = ((await tx.get(from))?.value ?? 0) - Number(id) - 1;
        tx.put(to, ((await tx.get(to))?.value ?? 0) + Number(id) + 1);
        tx.put(from, balance);
        tx.put(`shop/payment/${id}`, balance);
        return { balance, nonce: crypto.randomUUID() };
      },
      { once: `payment-${id}` },
    ),
  );
}

async function payAll(client: QuorateClient): Promise<unknown[]> {
  const results: unknown[] = [];
  for (const id of ids) results.push(await pay(client, id));
  return results;
}

async function contentsOf(client: QuorateClient): Promise<string> {
  const entries = await client.ensemble("orders").list({ prefix: "shop/" }, { timeoutMs: 2000 }).toArray();
  return JSON.stringify(entries.map(({ key, value }) => [key, value]));
}

/** Reads again and again, and connects anew when the cluster was rebuilt, as the manual says. */
function keepReading(site: Site, client: QuorateClient, expected: string) {
  const outcomes: string[] = [];
  const state = { client, isOver: false };
  const reading = (async () => {
    while (!state.isOver) {
      const outcome = await contentsOf(state.client).then(
        (contents) => (contents === expected ? "whole" : `${(JSON.parse(contents) as unknown[]).length} entries`),
        ({ code }: { code: string }) => code,
      );
      outcomes.push(outcome);
      // A closed client rejects at once, and the loop must not keep the test from ending it.
      await nextTurn();
      if (outcome === "SPLIT_CLUSTER") state.client = await application(site);
    }
  })();
  onTestFinished(() => void (state.isOver = true));
  return {
    outcomes,
    stop: () => ((state.isOver = true), reading),
    /** Resolves when a further read has had one of these outcomes. */
    sees: (...wanted: string[]) => {
      const from = outcomes.length;
      return eventually(`a read gives ${wanted.join()}`, () =>
        outcomes.slice(from).some((one) => wanted.includes(one)),
      );
    },
  };
}

it(
  "Three NATS servers: nodes start on them, and go on without the first",
  procedure(operations, "Three NATS servers", async (site, blocks) => {
    await site.run(...blocks);
    await site.stopOldServer();
    // The ledger's rules are for a server without users.
    site.lacks = ["rules"];
    await firstStart(site, commandsOf(operations, "First start"));
    const [first] = site.servers;
    await site.killServer(first);
    await site.ledger.moreWrites();
    await site.runLines([
      first.line.replace("exec ", ""),
      '# Wait until the new server logs "Route connection created".',
    ]);
  }),
);

it("after the loss of all disks, each repeat has its first result, and no client sees a part of the data", async () => {
  const site = sharedSite();
  await site.runLines([
    'quorate cluster access ops --write "*" --cluster shop',
    'quorate cluster access app --write "orders/*" --cluster shop',
  ]);
  const before = await application(site);
  const orders = before.ensemble("orders");
  await eventually("the rule is in force", () => orders.get("greeting").catch(() => undefined));
  await inBatches(fillers, (key) => surely(() => orders.put(key, "x".repeat(100))));
  const results = await payAll(before);
  const contents = await surely(() => contentsOf(before));
  const reader = keepReading(site, before, contents);
  await reader.sees("whole");

  const from = site.ledger.now();
  await site.run(commandsOf(backups, "Back up and restore")[0]);
  await site.destroy("n1", "n2", "n3");
  site.ledger.excuse(["entries", "ttls", "counters", "ring"], from, site.ledger.now());
  const [creation, ...restore] = commandsOf(backups, "The whole cluster is lost");
  await site.run(creation);
  await reader.sees("NO_SUCH_ENSEMBLE");
  await site.run(...restore);
  await reader.sees("whole");

  const after = await application(site);
  expect(await payAll(after)).toEqual(results);
  await reader.stop();
  expect(await surely(() => contentsOf(after))).toBe(contents);
  const refusals = ["SPLIT_CLUSTER", "NO_SUCH_ENSEMBLE", "FORBIDDEN", "UNAVAILABLE", "TIMEOUT"];
  expect(new Set(reader.outcomes.filter((one) => !refusals.includes(one)))).toEqual(new Set(["whole"]));
  site.ledger.excuseFailures("SPLIT_CLUSTER");
  expect(await site.audit()).toEqual([]);
});
