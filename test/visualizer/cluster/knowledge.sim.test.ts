// @module-tag slow
/** Each statement on leaders, votes, locks and causes is true, or says that it is not known. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { areConnected, faultless } from "#visualizer/cluster/faults";
import { Knowledge, type Sight } from "#visualizer/cluster/knowledge";
import type { ChronicleView } from "#visualizer/episodes/chronicle-view";
import { InspectedState } from "#visualizer/history/world";
import { Hub } from "#visualizer/server/hub";
import { LiveState } from "#visualizer/server/live-state";
import { ClusterWatcher } from "#visualizer/server/watcher";
import { type Act, anyAct, names, restMs, retained, rollMs, Scene } from "./scene.ts";

/** What a page that opens now gets. */
function sightOf(hub: Hub, lacks: string, isSettled: boolean): Sight {
  const { base, entries } = hub.snapshot();
  const world = new InspectedState(base);
  for (const entry of entries) world.take(entry);
  const { nodes, actors, remembered, faults = faultless } = world;
  return { nodes, actors, remembered, faults, lacks, isSettled };
}

function checkStatements(scene: Scene, known: Knowledge, mustKnow: boolean): void {
  const { leader, running, faults } = scene;
  const leadership = known.leadership("demo");
  if (mustKnow || leadership.kind !== "unknown")
    expect(leadership.kind === "led" ? leadership.peer.node : leadership.kind, "leader").toBe(leader?.node ?? "none");
  const reach = running.map(
    (node) => running.filter((other) => faults.dropPercent === 0 && areConnected(faults, node, other)).length,
  );
  const voters = known.voters("demo");
  if (voters !== undefined) expect(voters.length, "votes").toBe(Math.max(0, ...reach));
  const locks = known.locks(["demo"]);
  if ("locks" in locks)
    expect(
      locks.locks.map(({ name }) => name),
      "locks",
    ).toEqual(["job"]);
  if (mustKnow) expect(known.members.get("demo"), "members").toEqual(names);
}

/** The first election after each end of a leadership has its cause. */
function checkCauses(scene: Scene, { elections }: ChronicleView): void {
  for (const end of scene.ends) {
    const next = elections.findLast(({ epoch }) => epoch > end.epoch);
    if (next === undefined) expect(scene.leader, "a leader without an election").toBeUndefined();
    else expect(scene.liesInStory(next.epoch, next.previous, `${next.fault?.sentence} ${next.account}`)).toEqual([]);
  }
}

async function play(seed: number, acts: readonly Act[], plant = (sight: Sight) => sight): Promise<void> {
  const scene = new Scene(seed);
  const { clock } = scene.client;
  const hub = new Hub({ live: new LiveState(retained), clock, commands: new Map(), values: false });
  const watcher = new ClusterWatcher(
    { bus: scene.bus, clock, random: { below: () => Math.floor(scene.cluster.nowMs) } },
    hub,
  );
  const known = (lacks: string, isSettled: boolean) => new Knowledge(plant(sightOf(hub, lacks, isSettled)));
  const told = () => hub.live.chronicle.view({ ensemble: "demo", have: [] });
  let release = watcher.hold();
  try {
    await scene.prepare();
    for (const act of [...acts, ["heal"] as const]) {
      const [[what], before, earlier, serial] = [act, scene.leader, told(), hub.live.serial];
      const note = scene.cause(act);
      if (note !== undefined) hub.add([hub.live.note("command", note, clock.wall())]);
      hub.setFaults(scene.faults);
      const isOffline = what === "outage" || what === "blind";
      if (what === "reload") release();
      if (isOffline) scene.setNats(what, false);
      await scene.run(what === "roll" && scene.running.length === names.length ? rollMs : restMs);
      if (isOffline) checkStatements(scene, known("NATS", true), false);
      if (isOffline) scene.setNats(what, true);
      if (what === "reload") release = watcher.hold();
      for (const ms of what === "reload" || what === "blind" ? [0, 10, 20, 1000, 4000] : []) {
        await scene.run(ms);
        checkStatements(scene, known("", false), false);
      }
      if (what === "outage") await scene.run(restMs);
      scene.noteEnd(before, act);
      checkStatements(scene, known("", true), true);
      if (what === "roll" && scene.running.length === names.length)
        expect(hub.live.retention.first).toBeGreaterThan(serial);
      if (["roll", "reload", "blind"].includes(what)) expect(told().elections).toEqual(earlier.elections);
      checkCauses(scene, told());
    }
    expect(known("", true).locks(["demo"])).toHaveProperty("held", 1);
  } finally {
    scene.cluster.destroy();
  }
}

it("holds under drawn faults, heals, outages of NATS, reloads and a log that rolls over", async () => {
  const examples: [number, Act[]][] = [
    [1, [["pause", "n1"], ["pause", "n2"], ["heal"], ["noise", "n1"], ["lose"]]],
    [2, [["kill", "n1"], ["kill", "n2"], ["kill", "n3"], ["reload"]]],
    [3, [["kill", "leader"], ["heal"], ["outage"], ["roll"], ["reload"]]],
  ];
  await fc.assert(
    fc.asyncProperty(fc.nat(), fc.array(anyAct, { minLength: 3, maxLength: 7 }), (seed, acts) => play(seed, acts)),
    { numRuns: 12, examples, endOnFailure: true },
  );
});

it.each([
  ["leader", (sight: Sight) => ({ ...sight, lacks: "" }), ["blind"]],
  ["votes", (sight: Sight) => ({ ...sight, faults: { ...sight.faults, dropPercent: 0 } }), ["lose"]],
] as const)("catches a planted false statement on the %s", async (subject, plant, planted) => {
  await expect(play(1, [planted], plant)).rejects.toThrow(subject);
});
