/** The upgrade from 996bc727 and its rollbacks, as docs/operations/OLD_FORMATS.md prints them. `orders` is placed. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { durable } from "#api/actors";
import { eventually } from "#test/support/cluster";
import { thisBuild } from "../support/builds.ts";
import { firstStart } from "../support/first-start.ts";
import { commandsOf, oldFormats, operations, upgrading } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { expectSingleCopies, withClient, writeSingleCopies } from "../support/rollbacks.ts";
import type { Site } from "../support/site.ts";
import { expectFinalized, expectNodesOf, installRelease, upgradeNodes } from "../support/upgrades.ts";

const procedure = proceduresOn(
  useSite(async (site) => {
    await installRelease(site, "996bc727");
    await firstStart(site, commandsOf(operations, "First start"));
  }),
);

const door = createMachine({
  id: "door",
  initial: "closed",
  states: { closed: { on: { open: "opening" } }, opening: { after: { 1: "open" } }, open: {} },
});

/** Upgrades the nodes. It leaves single copies, and in a keyspace an actor whose timer no worker has fired. */
async function upgradeAndWrite(site: Site, id: string): Promise<void> {
  await upgradeNodes(site);
  await writeSingleCopies(site, id);
  await withClient(site, thisBuild, async (client) => {
    await client.admin.ensureKeyspace("wide", { shards: 2, replicas: 3 });
    const doors = durable(door, { store: client.keyspace("wide") });
    await doors.start(id);
    await doors.send(id, { type: "open" });
  });
}

async function expectRolledBack(site: Site, id: string): Promise<void> {
  expectNodesOf(site, site.oldBuild);
  await expectSingleCopies(site, id);
  const checkout = join(process.env["QUORATE_RELEASES"] ?? "", "996bc727");
  const { exports } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"));
  const entry = pathToFileURL(join(checkout, exports["./actors"].default)).href;
  const former = (await import(entry)) as typeof import("#api/actors");
  await withClient(site, site.oldBuild, async (client) => {
    const [doors, stop] = [former.durable(door, { store: client.keyspace("wide") }), new AbortController()];
    const working = doors.work({ signal: stop.signal });
    await doors.waitFor(id, ({ value }) => value === "open", { timeoutMs: 120_000 });
    stop.abort();
    await working;
    // Only the leader reports `placed`, so a status lacks it during a change of leader.
    const led = await eventually("the leader of orders reports its placement", async () => {
      const { orders } = (await client.status()).ensembles;
      return orders?.placed === undefined ? undefined : orders;
    });
    expect(led.placed).toBe(true);
  });
}

it(
  "Roll back to 0.3.0 through a backup: nothing is lost",
  procedure(oldFormats, "Roll back through a backup", async (site, blocks) => {
    await upgradeAndWrite(site, "first");
    await site.runLines(["quorate cluster finalize --cluster shop"]);
    await site.run(...blocks);
    await expectRolledBack(site, "first");
  }),
);

it(
  "Roll back to 0.3.0 one node at a time: nothing is lost",
  procedure(oldFormats, "Roll back one node at a time", async (site, blocks) => {
    await upgradeAndWrite(site, "second");
    await site.runLines(["quorate cluster members solo --add n2,n3 --cluster shop"]);
    await site.run(...blocks);
    await expectRolledBack(site, "second");
  }),
);

it(
  "Upgrade from 996bc727: nothing is lost",
  procedure(upgrading, "Upgrade", async (site, blocks) => {
    await site.run(...blocks);
    await expectFinalized(site);
  }),
);
