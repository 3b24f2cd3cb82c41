/** What the live picture and the sequence draw. Source: docs/reference/INSPECTOR_PAGE.md, "The first screen". */
import fc from "fast-check";
import { expect, it } from "vitest";
import type { TraceRecord } from "#protocol/trace";
import { fitLanes, minLaneWidth, sharedLane } from "#visualizer/cluster/lanes";
import { pollerPrefix } from "#visualizer/cluster/sequence";
import { theClient, Traffic } from "#visualizer/cluster/traffic";
import { Script } from "../entries.ts";

function hopsOf({ entries }: Script): string[] {
  const traffic = new Traffic();
  const members = ["n1", "n2", "n3"];
  const scope = { ensemble: "demo", leader: "n1", members, nodes: new Set(members) };
  const hops = entries.flatMap((entry) => traffic.take(entry, scope));
  return hops.map(({ kind, from, to, label }) => `${kind} ${from} ${to} ${label}`.trim());
}

it("the picture moves each message of a client's call, and the heartbeats that have arrived", () => {
  const script = new Script();
  script.message("n1", "request", { from: "c7", req: 1, op: "put", key: "alice", ensemble: "shop" });
  script.message("n2", "put", { from: "n1#2", req: 2 });
  script.message("n1", "reply", { from: "n2", req: 2, body: "stored" });
  script.message("n1", "response", { from: "n1", to: "c7", req: 1 });
  script.record("n3", { event: "commit", cause: "n1:3", data: { from: "n1" } });
  expect(hopsOf(script)).toEqual([
    `request ${theClient} n1 put alice`,
    "copy n1 n2",
    "stored n2 n1",
    `response n1 ${theClient}`,
    "heartbeat n1 n3",
  ]);
});

it("the picture moves nothing for a message that was only sent, the page's polling, or the cluster's own calls", () => {
  const script = new Script();
  script.record("n1", { data: { sent: [["n2", 3, "commit"]] } });
  script.record("n2", { kind: "snapshot", cause: "n1:3", data: { from: "n1" } });
  script.record("n2", { actor: "peer:root/n2", event: "commit", cause: "n1:3", data: { from: "n1" } });
  script.message("n1", "fsync", { from: "n1", req: 2 });
  for (const caller of [`${pollerPrefix}1`, "n3"]) {
    script.message("n1", "request", { from: caller, req: 1, op: "get" });
    script.message("n1", "response", { from: "n1", to: caller, req: 1 });
  }
  expect(hopsOf(script)).toEqual([]);
});

it("the picture moves a heartbeat exactly when the count of answered ones has risen", () => {
  fc.assert(
    fc.property(fc.array(fc.nat(2)), (rises) => {
      const script = new Script();
      const report = (context: TraceRecord["context"]) =>
        script.record("n1", { actor: "vitals:n1", kind: "snapshot", context });
      // A node of an earlier release reports no count.
      report({});
      let count = 5;
      for (const rise of [0, ...rises])
        report({
          beats: [
            ["n2", (count += rise)],
            ["n3", 9],
          ],
        });
      expect(hopsOf(script)).toEqual(rises.filter(Boolean).flatMap(() => ["heartbeat n1 n2", "echo n2 n1"]));
    }),
  );
});

it("every client has a lane within the pane, if that has room for the nodes and one more", () => {
  const names = (prefix: string, max: number) =>
    fc.integer({ min: 1, max }).map((length) => Array.from({ length }, (_, at) => `${prefix}${at}`));
  fc.assert(
    fc.property(names("n", 9), names("c", 30), fc.nat(2000), (nodes, clients, spare) => {
      const room = (nodes.length + 1) * minLaneWidth + spare;
      const lanes = fitLanes(nodes, clients, room, 170);
      expect(lanes.names.length * lanes.width).toBeLessThanOrEqual(room);
      expect([clients, [sharedLane]].map((last) => [...nodes, ...last])).toContainEqual(lanes.names);
    }),
  );
});
