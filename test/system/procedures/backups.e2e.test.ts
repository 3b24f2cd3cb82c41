// @module-tag repeats
/** The procedures of docs/operations/BACKUPS.md that back up, restore and delete data, one after another on one site. */
import { existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { connect } from "#api/quorate";
import { eventually } from "#test/support/cluster";
import { firstStart } from "./support/first-start.ts";
import { surely } from "./support/kinds.ts";
import { commandsOf, backups, forNode, operations } from "./support/pages.ts";
import { proceduresOn, useSite } from "./support/procedure.ts";
import { endOf, printed } from "./support/shell.ts";
import type { Site } from "./support/site.ts";
import { tripwireTo } from "./support/tripwire.ts";

const sharedSite = useSite(firstStart);
const procedure = proceduresOn(sharedSite);

const savedKinds = ["entries", "ttls", "counters", "ring", "rules"] as const;

/** Takes the printed backup, after which the traffic writes more. @returns the time at which the backup began. */
async function backUp(site: Site, block = commandsOf(backups, "Back up and restore")[0]): Promise<number> {
  const from = site.ledger.now();
  await site.run(block);
  await site.ledger.moreWrites();
  return from;
}

const keysOf = async (site: Site, ensemble: string, prefix = ""): Promise<string[]> =>
  (await surely(() => site.ledger.client.ensemble(ensemble).list({ prefix }).toArray())).map(({ key }) => key);

/**
 * Lets a user without a rule read saved keys until the returned function is called.
 * That function returns all outcomes: the values, and the codes of errors.
 */
async function pry(site: Site): Promise<() => Promise<unknown[]>> {
  const guest = await connect({ cluster: "shop", servers: site.natsUrl, user: "guest" });
  const outcomes = new Set<unknown>();
  const state = { isOver: false };
  const note = (read: Promise<unknown>) =>
    read.catch(({ code }: { code: string }) => code).then((one) => outcomes.add(one));
  const read = async () => {
    const orders = guest.ensemble("orders");
    await note(orders.get("greeting", { timeoutMs: 1000 }).then((entry) => entry?.value));
    await note(orders.list({ prefix: "ledger/" }, { timeoutMs: 1000 }).toArray());
  };
  const reading = (async () => {
    while (!state.isOver) await read();
  })();
  onTestFinished(() => ((state.isOver = true), guest.close()));
  return async () => {
    state.isOver = true;
    await reading;
    await eventually("the guest is refused", async () => (await read(), outcomes.has("FORBIDDEN")));
    return [...outcomes];
  };
}

/** A read that a node has not answered gives no data either. */
const refusals = ["FORBIDDEN", "NO_SUCH_ENSEMBLE", "UNAVAILABLE", "TIMEOUT"];

async function tokenOf(site: Site, ensemble: string): Promise<bigint> {
  const lock = await surely(() => site.ledger.client.ensemble(ensemble).acquire("token", { timeoutMs: 60_000 }));
  await lock.release();
  return lock.fencingToken;
}

it(
  "Back up and restore: the copy has all that was written before",
  procedure(backups, "Back up and restore", async (site, blocks) => {
    const from = await backUp(site, blocks[0]);
    await site.run(...blocks.slice(1));
    expect(await site.ledger.auditCopy("orders2", from)).toEqual([]);
  }),
);

it(
  "Schedule backups: the script keeps the latest 14, and deletes none after a gap",
  procedure(backups, "Schedule backups", async (site, [script]) => {
    const earlier = Array.from({ length: 14 }, (_, day) => `shop-200001${10 + day}T020000Z.backup`);
    const dated = () => readdirSync(site.path("backups")).filter((name) => name.startsWith("shop-"));
    mkdirSync(site.path("backups"));
    for (const name of earlier) writeFileSync(site.path(`backups/${name}`), "");
    writeFileSync(site.path("backup.sh"), script.lines.join("\n"));

    await site.stop("n3");
    expect(await endOf(await site.start("sh backup.sh"))).toBe(1);
    expect(dated().toSorted()).toEqual(earlier);
    expect(existsSync(site.path("backups/latest"))).toBe(true);
    const restart = commandsOf(operations, "Stop and restart a node")[0].lines.slice(1, -1);
    await site.runLines(restart.map((line) => forNode(line, "n1", "n3")));

    await site.runLines(["sh backup.sh"]);
    script.hasRun = true;
    const kept = dated().toSorted();
    expect(kept).toEqual([...earlier.slice(1), expect.stringMatching(/^shop-\d{8}T\d{6}Z\.backup$/)]);
    expect(statSync(site.path(`backups/${kept.at(-1)}`)).mode & 0o077).toBe(0);
  }),
);

it(
  "Try a restore: the cluster of quorate up has the data of the newest backup",
  procedure(backups, "Try a restore", async (site, [start, restore]) => {
    const up = await site.start(`exec ${start.lines[0]}`);
    await printed(up, /^ready\b/m);
    await site.run(restore);
    expect(site.outputOf("quorate kv get orders greeting")).toContain("hello");
    expect(site.outputOf("quorate cluster status")).toMatch(/^cluster +trial$/m);
    up.signal("SIGINT");
    expect(await endOf(up)).toBe(0);
    start.hasRun = true;
  }),
);

it(
  "Delete an ensemble: only that ensemble is lost",
  procedure(operations, "Delete an ensemble", async (site, [deletion, creation]) => {
    const token = await tokenOf(site, "orders2");
    await site.run(deletion, creation);
    expect(await keysOf(site, "orders2")).toEqual([]);
    expect(await tokenOf(site, "orders2")).toBeGreaterThan(token);
    await site.run(deletion);
    const isGone = async () => !(await surely(() => site.ledger.client.ensembles())).includes("orders2");
    await eventually("no node has orders2", isGone);
  }),
);

it(
  "An interrupted restore: --continue completes it",
  procedure(backups, "An interrupted restore", async (site, blocks) => {
    const from = await backUp(site);
    const wire = await tripwireTo(site.natsUrl, (payload) => payload.includes("ledger/ttl/stock-10"));
    try {
      const restore = await site.start(commandsOf(backups, "Back up and restore")[1]?.lines[0] ?? "", wire.url);
      await eventually("the restore is under way", () => wire.hasTripped() || restore.end);
      restore.signal("SIGKILL");
      expect(await endOf(restore)).toBe("SIGKILL");
    } finally {
      await wire.close();
    }
    const halfRestored = site.ledger.client.ensemble("orders2");
    await expect(halfRestored.get("ledger/ttl/stock-10", { timeoutMs: 5000 })).rejects.toThrow("--continue");
    await site.run(...blocks);
    expect(await site.ledger.auditCopy("orders2", from)).toEqual([]);
    expect(await keysOf(site, "orders2", "quorate")).toEqual([]);
    await site.run(commandsOf(operations, "Delete an ensemble")[0]);
  }),
);

it(
  "The whole cluster is lost: only the writes since the backup are lost, and a user without a rule reads nothing",
  procedure(backups, "The whole cluster is lost", async (site, blocks) => {
    const before = await pry(site);
    const from = await backUp(site);
    expect(refusals).toEqual(expect.arrayContaining(await before()));
    await site.destroy("n1", "n2", "n3");
    site.ledger.excuse(savedKinds, from, site.ledger.now());
    await site.run(blocks[0]);
    expect(await site.ledger.endOfWatch()).toContain("SPLIT_CLUSTER");
    const after = await pry(site);
    await expect(site.runLines([blocks[1].lines[0].replace(" --access", "")])).rejects.toThrow(/--no-access.*CONFIG/s);
    await site.run(...blocks.slice(1));
    expect(refusals).toEqual(expect.arrayContaining(await after()));
    site.ledger.excuseFailures("SPLIT_CLUSTER");
  }),
);

it("The whole cluster is lost: the application may call ensureEnsemble and watch before the restore", async () => {
  const [site, [creation, restore]] = [sharedSite(), commandsOf(backups, "The whole cluster is lost")];
  const from = await backUp(site);
  await site.destroy("n1", "n2", "n3");
  await site.ledger.stop();
  site.ledger.excuse(savedKinds, from, site.ledger.now());
  await site.run(creation);
  const application = await connect({ cluster: "shop", servers: site.natsUrl });
  onTestFinished(() => application.close());
  await application.admin.ensureEnsemble("orders", { members: ["n1", "n2", "n3"] }, { timeoutMs: 300_000 });
  await site.connectClients();
  await site.ledger.watchIsSynced();
  await site.runLines(restore?.lines.filter((line) => line !== "# Restart the clients.") ?? []);
  site.ledger.resume();
  expect(await site.audit()).toEqual([]);
});

it(
  "The operator has no rule: a new one lets the restore write, also with requireAccessRules",
  procedure(backups, "The operator has no rule", async (site, blocks) => {
    const [creation] = commandsOf(backups, "The whole cluster is lost");
    const from = await backUp(site);
    await site.destroy("n1", "n2", "n3");
    site.ledger.excuse(savedKinds, from, site.ledger.now());
    await site.runLines(
      creation.lines.map((line) => line.replace(/^quorate node/, "$& --set requireAccessRules=true")),
    );
    await expect(site.runLines([blocks[0].lines[1]])).rejects.toThrow(/ops may not write.*FORBIDDEN/s);
    await site.run(...blocks);
    site.ledger.excuseFailures("SPLIT_CLUSTER");
    await site.runLines(["quorate cluster access ops --clear --cluster shop"]);
  }),
);

it(
  "One disk is left, and no backup: the dump has what n1 had",
  procedure(backups, "One disk is left, and no backup", async (site, blocks) => {
    // When n1 is ready after its restart, it has all that was acknowledged before.
    const from = site.ledger.now();
    await site.ledger.ringIsReplicated();
    await site.runLines(commandsOf(operations, "Stop and restart a node")[0]?.lines.slice(0, -1) ?? []);
    await site.kill("n1");
    await site.destroy("n2", "n3");
    site.ledger.excuse(savedKinds, from, site.ledger.now());
    await site.run(...blocks);
  }),
);
