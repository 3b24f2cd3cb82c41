/** What a node does with an administrative request that lacks an argument. */
import { expect, it } from "vitest";
import { adminRequest, type Message } from "#protocol/messages";
import { PlacedCluster } from "../cluster/placement/placed-cluster.ts";

it("refuses a recovery that names no survivors, because it would lose their writes", async () => {
  const cluster = await new PlacedCluster().begin(1);
  cluster.crash("n2");
  cluster.crash("n3");
  await cluster.clock.advance(5000);
  const bus = cluster.network.bus("old", "boot");
  const replies: Message[] = [];
  bus.subscribe({ kind: "reply", id: bus.address }, ({ messages }) => replies.push(...messages));
  bus.publish({ kind: "admin", node: "n1" }, [adminRequest(1, { command: "recover", ensemble: "e0" } as never, 5000)]);
  await cluster.until(() => replies.length > 0);
  expect(replies).toMatchObject([{ code: "INVALID_ARGUMENT" }]);
});
