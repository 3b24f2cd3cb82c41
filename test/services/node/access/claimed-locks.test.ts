/** What `quorate locks` reads needs the right to read the lock's name (docs/reference/CLI.md). */
import { expect, it } from "vitest";
import { internalsOf } from "#services/cluster/client-internals";
import { secured } from "./secured.ts";

it("a user sees the holders of the names that it may read, and all only with the right for the ensemble", async () => {
  const rules = { app: { write: ["demo/"] }, jobs: { read: ["demo/jobs/"] }, audit: { read: ["demo/"] } };
  const { cluster, end, clientOf } = await secured(rules);
  const store = cluster.client("app", { bus: cluster.network.bus("app", "1", "app"), host: "web-1" }).ensemble("demo");
  await end(Promise.all([store.acquire("jobs/a"), store.acquire("secret")]));
  const [jobs, audit] = [clientOf("jobs"), clientOf("audit")];
  const holders = async (client: typeof jobs, name?: string): Promise<string[]> => {
    const found: string[] = [];
    for await (const { claimants } of internalsOf(client.ensemble("demo")).readClaimedLocks(name, {}))
      found.push(...claimants.holders.map(({ user, host }) => `${user}@${host}`));
    return found;
  };
  expect(await end(holders(jobs, "jobs/a"))).toEqual(["app@web-1"]);
  expect(await end(holders(audit))).toEqual(["app@web-1", "app@web-1"]);
  for (const name of ["secret", undefined])
    await expect(end(holders(jobs, name))).rejects.toMatchObject({ code: "FORBIDDEN" });
});
