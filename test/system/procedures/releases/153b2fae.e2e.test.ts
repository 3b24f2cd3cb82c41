/** The upgrade from 153b2fae and its rollback, as docs/operations/UPGRADING.md prints them. */
import { expect, it } from "vitest";
import { connect } from "#api/client";
import { collect } from "#test/services/transfer/sources";
import { firstStart } from "../support/first-start.ts";
import { withHotKey } from "../support/hot-key.ts";
import { commandsOf, oldFormats, operations, upgrading } from "../support/pages.ts";
import { proceduresOn, useSite } from "../support/procedure.ts";
import { expectSingleCopies, writeSingleCopies } from "../support/rollbacks.ts";
import type { Site } from "../support/site.ts";
import { expectFinalized, expectNodesOf, installRelease, upgradeNodes } from "../support/upgrades.ts";

const procedure = proceduresOn(
  useSite(async (site) => {
    await installRelease(site, "153b2fae");
    await firstStart(site, commandsOf(operations, "First start"));
  }),
);

/** Lists keys with a current client, and returns the error of a command that no node has. */
async function useRing(site: Site): Promise<string> {
  const client = await connect({ cluster: "shop", servers: site.natsUrl, timeoutMs: 120_000 });
  try {
    const ring = client.ring("listed");
    const keys = Array.from({ length: 50 }, (_, n) => `k${n}`);
    await Promise.all(keys.map((key) => ring.put(key, 1)));
    expect(new Set(await collect(ring.keys()))).toEqual(new Set(keys));
    return await ring.command("k", "missing").then(() => "ok", String);
  } finally {
    await client.close();
  }
}

it(
  "Roll back to 0.5.0 before finalize: nothing is lost",
  procedure(upgrading, "Roll back", (site, blocks) =>
    withHotKey(site, "first", async () => {
      expect(await useRing(site)).toContain("finalize");
      await upgradeNodes(site);
      expect(await useRing(site)).toContain("finalize");
      await writeSingleCopies(site, "first");
      await site.run(...blocks);
      expectNodesOf(site, site.oldBuild);
      await expectSingleCopies(site, "first");
    }),
  ),
);

it(
  "Upgrade from 153b2fae: nothing is lost",
  procedure(upgrading, "Upgrade", (site, blocks) =>
    withHotKey(site, "second", async () => {
      await site.run(...blocks);
      await expectFinalized(site);
      expect(await useRing(site)).toContain("vnodeCommands");
    }),
  ),
);

it(
  "Roll back to 0.5.0 after finalize, through a backup: nothing is lost",
  procedure(oldFormats, "Roll back through a backup", async (site, blocks) => {
    await writeSingleCopies(site, "second");
    await site.run(...blocks);
    expectNodesOf(site, site.oldBuild);
    await expectSingleCopies(site, "second");
  }),
);
