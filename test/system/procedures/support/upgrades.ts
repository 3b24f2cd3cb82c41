/** What the tests of the releases that allow a rolling upgrade share. */
import { expect } from "vitest";
import { type Build, release, thisBuild } from "./builds.ts";
import { type Block, commandsOf, upgrading } from "./pages.ts";
import type { Site } from "./site.ts";

export async function installRelease(site: Site, name: string): Promise<void> {
  site.oldBuild = await release(name);
  site.install("old");
}

/** The block that replaces the nodes, and the one that upgrades the clients and finalizes. */
export const upgradeBlocks = (): Block[] => commandsOf(upgrading, "Upgrade");

export function expectNodesOf(site: Site, build: Build = thisBuild): void {
  const running = ["n1", "n2", "n3"].map((name) => site.node(name)).filter(({ end }) => end === undefined);
  expect(running.map((job) => job.build.name)).toEqual([build.name, build.name, build.name]);
}

/** Replaces the nodes by those of this build, and does not finalize. */
export async function upgradeNodes(site: Site): Promise<void> {
  await site.run(upgradeBlocks()[0]);
  expectNodesOf(site);
  expect(await site.audit()).toEqual([]);
}

export async function expectFinalized(site: Site): Promise<void> {
  expectNodesOf(site);
  const heldBack = async () => (await site.ledger.client.status({ timeoutMs: 300_000 })).heldBack;
  await expect.poll(heldBack, { timeout: 300_000 }).toEqual([]);
}
