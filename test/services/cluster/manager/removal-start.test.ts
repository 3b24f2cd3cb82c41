/** The first step of a node's removal, which reads the members through a write of the root ensemble. */
import { expect, it } from "vitest";
import { QuorateError } from "#common/errors";
import { newCluster } from "#protocol/cluster/cluster-state";
import { removeNode } from "#services/cluster/manager/node-removal";
import { VirtualClock } from "#test/support/virtual-clock";

it.each([
  [2, "UNKNOWN_OUTCOME", "NOT_IN_CLUSTER"],
  [Infinity, "UNKNOWN_OUTCOME", "UNKNOWN_OUTCOME"],
  [1, "UNAVAILABLE", "UNAVAILABLE"],
] as const)("after %d times %s, the removal of a stranger ends with %s", async (failures, failure, code) => {
  const clock = new VirtualClock();
  let syncs = 0;
  const sync = async () => {
    if (syncs++ < failures) throw new QuorateError(failure, "the leader has changed");
    return newCluster("demo-1", [{ name: "n1", instance: "x" }]);
  };
  const ports = { clock, sync, waitFor: (_, ms) => clock.advance(ms) };
  await expect(removeNode(ports as never, "n9", 5000, undefined)).rejects.toMatchObject({ code });
});
