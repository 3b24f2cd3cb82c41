/** What the tests of upgrades share. */
import { expect } from "vitest";
import { type Build, release, thisBuild } from "./builds.ts";
import { commandsOf, upgrading } from "./pages.ts";
import type { Site } from "./site.ts";

export async function installRelease(site: Site, name: string): Promise<void> {
  site.oldBuild = await release(name);
  site.install("old");
}

export function expectNodesOf(site: Site, build: Build = thisBuild): void {
  const running = ["n1", "n2", "n3"].map((name) => site.node(name)).filter(({ end }) => end === undefined);
  expect(running.map((job) => job.build.name)).toEqual([build.name, build.name, build.name]);
}

/** Replaces the nodes by those of this build, and does not finalize. */
export async function upgradeNodes(site: Site): Promise<void> {
  await site.run(commandsOf(upgrading, "Upgrade")[0]);
  expectNodesOf(site);
  expect(await site.audit()).toEqual([]);
}

export async function expectFinalized(site: Site): Promise<void> {
  expectNodesOf(site);
  const heldBack = async () => (await site.ledger.client.status({ timeoutMs: 300_000 })).heldBack;
  await expect.poll(heldBack, { timeout: 300_000 }).toEqual([]);
}
