/** What the page says of single situations. knowledge.sim.test.ts draws them on real nodes. */
import { expect, it } from "vitest";
import { shardNames } from "#protocol/cluster/keyspace";
import { byUrgency, Departures } from "#visualizer/application/departures";
import { faultless } from "#visualizer/cluster/faults";
import { Knowledge } from "#visualizer/cluster/knowledge";
import { isOfOwner } from "#visualizer/cluster/sequence";
import type { LogEntry } from "#visualizer/history/stream";
import { InspectedState, maxActors } from "#visualizer/history/world";
import { LiveState } from "#visualizer/server/live-state";
import { Script } from "../entries.ts";

function knowledgeOf({ entries }: Script): Knowledge {
  const world = new InspectedState();
  for (const entry of entries) world.take(entry);
  const { nodes, actors, remembered, isCut } = new InspectedState(JSON.parse(JSON.stringify(world.data())));
  return new Knowledge({ nodes, actors, remembered, isCut, faults: faultless, lacks: "", isSettled: true });
}

it("keeps the last members and removals when all nodes are gone", () => {
  const script = new Script();
  const report = (node: string, removed: string[]) =>
    script.record(node, {
      actor: `members:${node}`,
      machine: "locks",
      kind: "snapshot",
      context: { lines: ["demo n1"], removed },
    });
  report("n4", []);
  report("n1", ["n4"]);
  script.gone("n4");
  script.gone("n1");
  const known = knowledgeOf(script);
  expect([[...known.members], known.reported("removed")]).toEqual([[["demo", ["n1"]]], ["n4"]]);
  expect(known.leadership("demo")).toEqual({ kind: "none" });
});

it("has the locks of a whole keyspace once each leader has reported them, and its messages", () => {
  const script = new Script();
  const shards = shardNames("shop", 2);
  for (const shard of shards) script.move("n1", "prelead", "leading", { actor: `peer:${shard}/n1` });
  for (const name of shards) {
    expect(knowledgeOf(script).locks(shards)).toEqual({ unknown: `The leader of ${name} has reported no locks yet.` });
    script.record("n1", {
      actor: `locks:${name}/n1`,
      machine: "locks",
      context: { sessions: 1, held: 1, locks: [{ name }] },
    });
  }
  expect(knowledgeOf(script).locks(shards)).toMatchObject({ held: 2, locks: shards.map((name) => ({ name })) });
  const owners = ["shop", "demo"].map((name) => ({ name, isKeyspace: true }));
  expect(owners.map((owner) => isOfOwner(script.entries[0]!, owner))).toEqual([true, false]);
});

it("keeps a child that has crashed, and puts the chosen actor's failure first", () => {
  const [script, world, departures] = [new Script(), new InspectedState(), new Departures()];
  const children = ["kid:app/a", "kid:app/b", "kid:app/c"];
  for (const actor of children) {
    script.record("app", { actor, data: { "@status": "error", "@error": "boom" } });
    script.record("app", { actor, kind: "stopped" });
  }
  for (const entry of script.entries) {
    departures.take(entry, world.actors);
    world.take(entry);
  }
  expect(
    departures
      .beside(world.actors)
      .map(({ actor }) => actor)
      .sort(),
  ).toEqual(children);
  const actorOf = ({ record }: LogEntry): string => record.actor;
  expect(byUrgency(departures.failures, "kid:app/a").map(actorOf)).toEqual(["kid:app/a", "kid:app/c", "kid:app/b"]);
});

it("does not say that nobody leads an ensemble whose peers have found no room in the page", () => {
  const script = new Script();
  for (let n = 0; n <= maxActors; n += 1) script.move("n1", "prelead", "leading", { actor: `peer:e${n}/n1` });
  const known = knowledgeOf(script);
  expect(["e0", `e${maxActors}`].map((name) => known.leadership(name).kind)).toEqual(["led", "unknown"]);
});

it.each([
  ["keeps a failure when the same application mounts a successor", "first", 1],
  ["forgets a failure when the application is loaded again", "second", 0],
])("%s", (_, run, failures) => {
  const live = new LiveState(512);
  live.isOfApplications = true;
  const { record } = new Script().record("app", { actor: "till:till", data: { "@status": "error", "@error": "boom" } });
  live.replay(record, 0, "first");
  live.add({ what: "node", node: { node: "app", boot: record.boot, state: "gone" } }, 0);
  for (let n = 0; n < 2000; n += 1) live.replay({ ...record, boot: "next", data: {} }, 0, run);
  expect(new Departures(JSON.parse(JSON.stringify(live.departures.data()))).failures).toHaveLength(failures);
});
