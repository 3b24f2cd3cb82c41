/** Beside the previous release, each call for histories, counts and revocations works or is refused clearly (H1, L15). */
import { expect, it, onTestFinished } from "vitest";
import { previousRelease } from "../../../releases/commits.mjs";
import { thisBuild } from "../support/builds.ts";
import { Site } from "../support/site.ts";
import { installRelease } from "../support/upgrades.ts";

const nodes = ["n1", "n2", "n3"];
const start = (name: string) => `quorate node --name ${name} --cluster shop --data data/${name} --members n1,n2,n3`;
const ready = (name: string) => `# Wait for "${name} ready".`;
const healthy = "until quorate cluster health --cluster shop; do sleep 1; done";
const refusal = { message: expect.stringContaining("quorate cluster finalize") };

it("no write of an old client bypasses a history, and its lock can be revoked", async () => {
  const site = new Site();
  onTestFinished(() => site.close());
  await site.open();
  await installRelease(site, previousRelease);
  await site.runLines([...nodes.map(start), ...nodes.map(ready)]);
  const [old, client] = await Promise.all(
    [site.oldBuild, thisBuild].map(({ connect }) =>
      connect({ cluster: "shop", servers: site.natsUrl, timeoutMs: 120_000 }),
    ),
  );
  onTestFinished(async () => void (await Promise.all([old.close(), client.close()])));
  await old.admin.createEnsemble("flags", { members: nodes });
  const [older, newer] = [old.ensemble("flags"), client.ensemble("flags")];
  await older.put("k", 0);
  const held = await older.acquire("job");

  const expectRefusals = async () => {
    await expect(client.admin.ensureEnsemble("flags", { history: 20 })).rejects.toMatchObject(refusal);
    await expect(newer.revoke("job", { fencingToken: held.fencingToken })).rejects.toMatchObject(refusal);
    await expect(newer.history("k")).rejects.toThrow(/quorate cluster finalize|option history/);
    expect(await newer.count({ key: "k" }).catch(({ message }) => message)).toBeOneOf([
      1,
      expect.stringContaining("upgrade"),
    ]);
  };
  await expectRefusals();
  for (const name of nodes) {
    await site.runLines([`# Stop ${name}.`, "# Install the new version.", start(name), ready(name), healthy]);
    await expectRefusals();
  }
  await site.runLines(["quorate cluster finalize --cluster shop", healthy]);

  await client.admin.ensureEnsemble("flags", { history: 20 });
  await older.update("k", (await older.put("k", 1)).version, 2);
  await older.modify("k", (value) => value + 1);
  await older.transaction((tx) => void tx.put("k", 4));
  await older.delete("k");
  await older.create("k", 5);
  await older.clear({ prefix: "k" });
  expect((await newer.history("k")).map(({ type, value }) => value ?? type)).toEqual([
    0,
    1,
    2,
    3,
    4,
    "delete",
    5,
    "delete",
  ]);
  expect(await older.list({ prefix: "" }).toArray()).toEqual(await newer.list({ prefix: "" }).toArray());

  await held.release();
  const stuck = await older.acquire("stuck");
  expect(await newer.revoke("stuck", { fencingToken: stuck.fencingToken })).toBe(1);
  await expect(older.put("k", 6, { guard: stuck })).rejects.toMatchObject({ code: "LOCK_LOST" });
  await newer.acquire("stuck");
  expect(stuck.signal.aborted).toBe(true);
});
