/** A `once` id commits once through a rolling upgrade, whichever release its clients, nodes and backups have (X10). */
import { expect, it, onTestFinished } from "vitest";
import type { EnsembleClient, Transaction } from "#services/types/public-types";
import { previousRelease } from "../../../releases/commits.mjs";
import { thisBuild } from "../support/builds.ts";
import { Site } from "../support/site.ts";
import { installRelease } from "../support/upgrades.ts";

const nodes = ["n1", "n2", "n3"];
const start = (name: string) => `quorate node --name ${name} --cluster shop --data data/${name} --members n1,n2,n3`;
const ready = (name: string) => `# Wait for "${name} ready".`;
const healthy = "until quorate cluster health --cluster shop; do sleep 1; done";
const never = (): never => expect.unreachable("a repeat has run its function");

async function addOne(tx: Transaction<number>): Promise<number> {
  const total = ((await tx.get("total"))?.value ?? 0) + 1;
  tx.put("total", total);
  return total;
}

it("each repeat returns the first result", async () => {
  const site = new Site();
  onTestFinished(() => site.close());
  await site.open();
  await installRelease(site, previousRelease);
  await site.runLines([...nodes.map(start), ...nodes.map(ready)]);
  const clients = await Promise.all(
    [site.oldBuild, thisBuild].map(({ connect }) =>
      connect({ cluster: "shop", servers: site.natsUrl, timeoutMs: 120_000 }),
    ),
  );
  onTestFinished(async () => void (await Promise.all(clients.map((client) => client.close()))));
  await clients[0]!.admin.createEnsemble("orders", { members: nodes });
  const storesOf = (name: string) => clients.map((client) => client.ensemble<number>(name));
  const [older, newer] = storesOf("orders") as [EnsembleClient<number>, EnsembleClient<number>];

  const ids: string[] = [];
  const expectRepeats = async (name = "orders") => {
    for (const store of storesOf(name)) {
      const results = await Promise.all(ids.map((once) => store.transaction(never, { once })));
      expect(results).toEqual(ids.map((_, at) => at + 1));
      expect((await store.get("total"))?.value).toBe(ids.length);
    }
  };
  /** Each release commits one id while the other runs its function, which touches none of the same keys. */
  const pay = async () => {
    for (const [first, late] of [
      [older, newer],
      [newer, older],
    ] as const) {
      const once = `payment ${ids.length + 1}`;
      ids.push(once);
      const overtaken = async (tx: Transaction<number>) => {
        await first.transaction(addOne, { once });
        tx.put("paid twice", 1);
        return -1;
      };
      expect(await late.transaction(overtaken, { once })).toBe(ids.length);
    }
    await expectRepeats();
  };

  await pay();
  for (const name of nodes) {
    await site.runLines([`# Stop ${name}.`, "# Install the new version.", start(name), ready(name), healthy]);
    await pay();
    await clients[1]!.admin.stepDown("orders");
    await pay();
  }
  await site.runLines(["# Install the old version.", "quorate backup orders --out old.backup --cluster shop"]);
  await site.runLines(["# Install the new version.", "quorate cluster finalize --cluster shop", healthy]);
  await site.runLines(["quorate restore old.backup --as orders=old --cluster shop"]);
  await expectRepeats("old");

  await pay();
  expect(await newer.get(`once/${ids.at(-1)}`)).toBeUndefined();
  await site.runLines(["quorate backup orders --out new.backup --cluster shop"]);
  await site.runLines(["# Install the old version.", "quorate restore new.backup --as orders=new --cluster shop"]);
  await expectRepeats("new");
});
