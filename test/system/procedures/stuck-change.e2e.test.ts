// @module-tag repeats
/** The procedure of docs/operations/RECOVERY.md for a membership change that has lost its new view's majority. */
import { expect, it } from "vitest";
import { eventually } from "#test/support/cluster";
import { decodeFrame } from "#transport/codec";
import { firstStart } from "./support/first-start.ts";
import { recovery } from "./support/pages.ts";
import { proceduresOn, useSite } from "./support/procedure.ts";
import { endOf } from "./support/shell.ts";
import { tripwireTo } from "./support/tripwire.ts";

const procedure = proceduresOn(useSite(firstStart));

function commitsTwoViews(payload: Buffer): boolean {
  const frame = decodeFrame(payload, Infinity);
  return (
    frame.ok &&
    frame.batch.messages.some((one) => one.type === "commit" && one.ensemble === "orders" && one.fact.views.length > 1)
  );
}

it(
  "A membership change is stuck: it completes when the node is back",
  procedure(recovery, "A membership change is stuck", async (site, blocks) => {
    // The new view is n3 and n4. The node n4 fails just before it would learn that the views are joint.
    const wire = await tripwireTo(site.natsUrl, commitsTwoViews);
    try {
      const config = JSON.stringify({ nats: { ignoreClusterUpdates: true } });
      const start = "quorate node --name n4 --cluster shop --data data/n4 --members n1,n2,n3";
      await site.start(`${start} --config '${config}'`, wire.url);
      await site.runLines(['# Wait for "n4 ready".']);
      const change = await site.start("quorate cluster members orders --add n4 --remove n1,n2 --cluster shop");
      await eventually("the views are joint", () => wire.hasTripped() || change.end);
      await site.kill("n4");
      change.signal("SIGKILL");
      await endOf(change);
      expect(wire.hasTripped()).toBe(true);
    } finally {
      await wire.close();
    }
    const orders = async () => (await site.ledger.client.status({ timeoutMs: 300_000 })).ensembles["orders"];
    await expect.poll(orders, { timeout: 300_000 }).toMatchObject({ leader: null, views: { length: 2 } });
    await site.run(...blocks);
    expect((await orders())?.views).toEqual([["n3", "n4"]]);
  }),
);
