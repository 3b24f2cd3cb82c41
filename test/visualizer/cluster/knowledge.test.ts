/** What the page says of single situations. knowledge.sim.test.ts draws them on real nodes. */
import { expect, it } from "vitest";
import { byUrgency, Departures } from "#visualizer/application/departures";
import { explainElection } from "#visualizer/cluster/election-explanation";
import { faultless, type Faults } from "#visualizer/cluster/faults";
import { Knowledge } from "#visualizer/cluster/knowledge";
import { isOfGroup } from "#visualizer/cluster/sequence";
import { lastRepair } from "#visualizer/episodes/last-runs";
import type { LogEntry } from "#visualizer/history/stream";
import { InspectedState } from "#visualizer/history/world";
import { Script } from "../entries.ts";

const context = { views: [["n1", "n2", "n3"]] };

function knowledgeOf({ entries }: Script): Knowledge {
  const world = new InspectedState();
  for (const entry of entries) world.take(entry);
  const { nodes, actors, remembered } = new InspectedState(JSON.parse(JSON.stringify(world.data())));
  return new Knowledge({ nodes, actors, remembered, faults: faultless, lacks: "", isSettled: true });
}

function setFaults({ entries }: Script, faults: Partial<Faults>): void {
  const serial = entries.length + 1;
  entries.push({
    serial,
    time: 1000 + serial,
    what: "note",
    kind: "faults",
    text: "",
    faults: { ...faultless, ...faults },
  });
}

function story(script: Script): string[] {
  script.move("n1", "leading", "probe", { event: "timeout", context });
  script.move("n2", "following", "probe", { context });
  setFaults(script, {});
  const election = script.move("n2", "prelead", "leading");
  return explainElection(election, script.entries, () => undefined).lines.map(({ text }) => text);
}

it("blames the lost messages, and not a healed pause, another ensemble's step down or a refused command", () => {
  const script = new Script();
  script.move("n1", "prelead", "leading");
  setFaults(script, { paused: ["n1", "n3"] });
  const restarted = "n1 was restarted";
  for (const text of ["n1 was paused", "n1 was resumed", restarted, `failed: ${restarted}`]) script.note(text);
  script.note("n1 was told to step down as leader of root");
  setFaults(script, { dropPercent: 100 });
  expect(story(script)[0]).toBe("These faults were in force: 100 of 100 messages are lost.");
});

it.each([
  [["n2", "n3", "n9"], "These faults were in force: n2 and n3 are dead."],
  [["n3", "n9"], "n1, which led, went to probe: too few members had agreed or could be reached."],
])("blames the dead nodes %j only if they were the leader's majority", (dead, expected) => {
  const script = new Script();
  script.move("n1", "prelead", "leading");
  setFaults(script, { dead });
  expect(story(script)[0]).toBe(expected);
});

it("says where the steps of an election are missing", () => {
  expect(story(new Script()).at(-1)).toMatch(/^Some steps are missing here. n2: prelead → leading/);
});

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
  const shards = ["shop.0", "shop.1"];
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
  expect(["shop.1", "demo"].map((own) => isOfGroup(script.entries[0]!, own, shards))).toEqual([true, false]);
});

it("tells of a repair, although an empty exchange has followed it", () => {
  const script = new Script();
  const runs = [200, 0].map((userKeys) =>
    script.move("n3", "fetching", "complete", {
      actor: "exchange:demo/n3",
      machine: "exchange",
      context: { userKeys },
    }),
  );
  expect(lastRepair(runs, "demo")).toBe(runs[0]);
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
