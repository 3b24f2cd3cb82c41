/** The data that a rollback could lose beside that of the ledger. */
import { expect } from "vitest";
import type { QuorateClient } from "#services/types/public-types";
import { type Build, thisBuild } from "./builds.ts";
import type { Site } from "./site.ts";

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
