/** The data that a rollback to 0.2.0 or 0.3.0 could lose beside that of the ledger, and the steps that its tests share. */
import { expect } from "vitest";
import type { QuorateClient } from "#services/types/public-types";
import { type Build, thisBuild } from "./builds.ts";
import type { Block } from "./pages.ts";
import type { Site } from "./site.ts";
import { expectNodesOf, upgradeBlocks } from "./upgrades.ts";

const oneReplica = { n: 1, r: 1, w: 1 };
const keys = Array.from({ length: 12 }, (_, n) => `k${n}`);

export async function withClient(site: Site, build: Build, work: (client: QuorateClient) => Promise<unknown>) {
  const client = await build.connect({ cluster: "shop", servers: site.natsUrl, timeoutMs: 120_000 });
  try {
    await work(client);
  } finally {
    await client.close();
  }
}

/** Writes data that has only one copy: an ensemble on `n1`, and keys of the ring. */
export function writeSingleCopies(site: Site, value: string): Promise<void> {
  return withClient(site, thisBuild, async (client) => {
    if (!(await client.ensembles()).includes("solo")) await client.admin.createEnsemble("solo", { members: ["n1"] });
    await client.ensemble("solo").put("key", value);
    for (const key of keys) await client.ring("single", oneReplica).put(key, value);
  });
}

export function expectSingleCopies(site: Site, value: string): Promise<void> {
  return withClient(site, site.oldBuild, async (client) => {
    expect((await client.ensemble("solo").get("key"))?.value).toBe(value);
    const ring = client.ring("single", oneReplica);
    expect(await Promise.all(keys.map((key) => ring.read(key)))).toEqual(keys.map(() => value));
  });
}

/** Starts old nodes with fixed members as `rollback` does, upgrades them, and stops the ledger's writes. */
export async function upgradeFixedMembers(site: Site, rollback: Block | undefined): Promise<void> {
  site.lacks = ["rules"];
  await site.runLines(rollback?.lines.filter((line) => /^(quorate node|# Wait for) /.test(line)) ?? []);
  await site.startClients();
  const replacement = upgradeBlocks()[0]?.lines ?? [];
  await site.runLines(replacement.map((line) => line.replace("--members ", "--ensemble orders=")));
  expectNodesOf(site);
  await site.ledger.moreWrites();
  await site.ledger.pause();
}
