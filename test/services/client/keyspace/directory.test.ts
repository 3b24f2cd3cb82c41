/** What the replies of the nodes say about the name of a keyspace. */
import { expect, it } from "vitest";
import { shardNames } from "#protocol/cluster/keyspace";
import { Directory } from "#services/client/keyspace/directory";
import { VirtualClock } from "#test/support/virtual-clock";

const unaware = { peers: [], membership: { ensembles: [] } };

it.each([
  [{ membership: { ensembles: [], shards: 2 } }, shardNames("k", 2).join()],
  [{ membership: { ensembles: ["k"] } }, "is an ensemble"],
  [{ peers: [{}] }, "is an ensemble"],
  [{}, "no node that answered (n1, n2) knows"],
])("a node that does not know the name yet hides no other's %j", async (reply, text) => {
  const survey = async () =>
    new Map<string, object>([
      ["n1", unaware],
      ["n2", { ...unaware, ...reply }],
    ]);
  const directory = new Directory({ clock: new VirtualClock(), timeoutMs: 1000, discovery: { survey } } as never);
  expect(await directory.shards("k", undefined).then(String, String)).toContain(text);
});
