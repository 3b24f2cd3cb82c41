// @module-tag slow
/** Each statement on leaders, votes, locks and causes is true, or says that it is not known. */
import fc from "fast-check";
import { expect, it } from "vitest";
import type { Batch, Bus } from "#protocol/ports";
import { loadLocks } from "#services/features/locks/client/calls";
import { Cluster } from "#simulation/cluster";
import { elections, explainElection } from "#visualizer/cluster/election-explanation";
import { areConnected, faultless, type Faults } from "#visualizer/cluster/faults";
import { Knowledge, type Sight } from "#visualizer/cluster/knowledge";
import { InspectedState } from "#visualizer/history/world";
import { Hub } from "#visualizer/server/hub";
import { LiveState } from "#visualizer/server/live-state";
import { ClusterWatcher } from "#visualizer/server/watcher";

const names = ["n1", "n2", "n3"];
/** After this long, the cluster has come to rest under any fault. */
const restMs = 15_000;

type Act = readonly [what: "kill" | "pause" | "cut" | "lose" | "heal" | "reload" | "blind" | "noise", node: string];

/** Real nodes in virtual time, with the inspector's real server parts. */
class Scene {
  readonly cluster: Cluster;
  readonly hub: Hub;
  readonly watcher: ClusterWatcher;
  readonly client: ReturnType<Cluster["client"]>;
  faults = faultless;
  release: () => void;
  /** The faults that were in force when each epoch's leadership ended. */
  readonly ends = new Map<number, { readonly leader: string; readonly faults: Faults }>();

  constructor(seed: number) {
    this.cluster = new Cluster({ seed, nodes: 3, members: names, ensembles: {} });
    for (const name of names) this.cluster.start(name);
    const { bus, clock } = (this.client = this.cluster.client("page", 60_000));
    const subscribeTraces = (onBatch: (batch: Batch) => void) =>
      names.map((node) => bus.subscribe({ kind: "trace", node }, onBatch))[0]!;
    const tracing = { subscribeTraces, publish: bus.publish.bind(bus), listen: bus.listen.bind(bus) } as unknown as Bus;
    this.hub = new Hub({ live: new LiveState(), clock, commands: new Map(), values: false });
    this.watcher = new ClusterWatcher(
      { bus: tracing, clock, random: { below: () => Math.floor(this.cluster.nowMs) } },
      this.hub,
    );
    this.release = this.watcher.hold();
  }

  run(ms: number): Promise<void> {
    return this.cluster.runUntil(this.cluster.nowMs + ms);
  }

  get running(): string[] {
    return names.filter((name) => ![...this.faults.dead, ...this.faults.paused].includes(name));
  }

  get leader(): { readonly node: string; readonly epoch: number } | undefined {
    return this.running.flatMap((node) => {
      const peer = this.cluster
        .node(node)
        ?.status()
        .peers.find(({ ensemble }) => ensemble === "demo");
      return peer?.serving === true ? { node, epoch: peer.epoch } : [];
    })[0];
  }

  note(text: string): void {
    this.hub.add([this.hub.live.note("command", text, this.client.clock.wall())]);
  }

  cause([what, node]: Act): void {
    const { cluster, faults } = this;
    const others = names.filter((name) => name !== node);
    if (what === "noise") this.note(`${node} was told to step down as leader of root`);
    else if (what === "lose") {
      for (const from of names) for (const to of names) cluster.network.cut(from, to);
      this.faults = { ...faults, dropPercent: 100 };
    } else if (what === "heal") {
      cluster.network.heal();
      for (const name of faults.paused) cluster.resume(name);
      for (const name of faults.dead) cluster.start(name);
      this.faults = faultless;
    } else if (what === "cut" && !faults.cuts.flat().includes(node)) {
      for (const other of others) {
        cluster.network.cut(node, other);
        cluster.network.cut(other, node);
      }
      this.faults = { ...faults, cuts: [...faults.cuts, [node]] };
      this.note(`${node} was cut off`);
    } else if (what === "kill" && this.running.includes(node)) {
      cluster.crash(node);
      this.faults = { ...faults, dead: [...faults.dead, node] };
      this.note(`${node} was killed`);
    } else if (what === "pause" && this.running.includes(node)) {
      cluster.pause(node, "pause");
      this.faults = { ...faults, paused: [...faults.paused, node] };
      this.note(`${node} was paused`);
    }
    this.hub.setFaults(this.faults);
  }

  /** What a page that opens now gets. */
  sight(lacks: string, isSettled: boolean): Sight {
    const { base, entries } = this.hub.snapshot();
    const world = new InspectedState(base);
    for (const entry of entries) world.take(entry);
    const { nodes, actors, remembered, faults = faultless } = world;
    return { nodes, actors: lacks === "" ? actors : new Map(), remembered, faults, lacks, isSettled };
  }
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

function checkCauses(scene: Scene): void {
  const entries = [...scene.hub.live.retention.all()].flatMap((block) => block.entries);
  for (const election of elections(entries, "demo")) {
    const [first] = explainElection(election, entries, () => undefined).lines;
    if (first?.entry.what !== "note") continue;
    const ended = [...scene.ends].findLast(([epoch]) => epoch < Number(election.record.context["epoch"]))?.[1];
    const { dead, paused, cuts, dropPercent } = ended?.faults ?? faultless;
    const named = (pattern: RegExp): string[] => pattern.exec(first.text)?.[0].match(/n\d/g) ?? [];
    const claim = first.text;
    expect(first.text).not.toContain("root");
    const isTrue =
      named(/(n\d and )?n\d \w+ (killed|dead)/).every((node) => dead.includes(node)) &&
      named(/(n\d and )?n\d \w+ paused/).every((node) => paused.includes(node)) &&
      named(/(n\d and )?n\d \w+ cut off/).every((node) => cuts.flat().includes(node)) &&
      (dropPercent === 100 || !claim.includes("are lost"));
    expect(isTrue, `${claim} ${JSON.stringify(ended)}`).toBe(true);
  }
}

async function play(
  seed: number,
  acts: readonly Act[],
  knowledgeOf = (sight: Sight) => new Knowledge(sight),
): Promise<void> {
  await loadLocks();
  const scene = new Scene(seed);
  try {
    const { api, ensemble } = scene.client;
    await scene.run(restMs);
    void api.admin.createEnsemble("demo", { members: names });
    await scene.run(restMs);
    void ensemble.session({ ttlMs: 3_600_000 }).then((session) => ensemble.acquire("job", { session }));
    await scene.run(restMs);
    for (const act of [...acts, ["heal", ""] as const]) {
      const before = scene.leader;
      scene.cause(act);
      if (act[0] === "reload") scene.release();
      if (act[0] === "blind") checkStatements(scene, knowledgeOf(scene.sight("the inspector", true)), false);
      await scene.run(restMs);
      if (act[0] === "reload") {
        scene.release = scene.watcher.hold();
        for (const ms of [0, 10, 20, 1000, 4000]) {
          await scene.run(ms);
          checkStatements(scene, knowledgeOf(scene.sight("", false)), false);
        }
      }
      if (before !== undefined && scene.leader?.epoch !== before.epoch)
        scene.ends.set(before.epoch, { leader: before.node, faults: scene.faults });
      checkStatements(scene, knowledgeOf(scene.sight("", true)), true);
    }
    expect(knowledgeOf(scene.sight("", true)).locks(["demo"])).toHaveProperty("held", 1);
    checkCauses(scene);
  } finally {
    scene.cluster.destroy();
  }
}

const act = fc.tuple(
  fc.constantFrom("kill", "pause", "cut", "lose", "heal", "reload", "blind", "noise"),
  fc.constantFrom(...names),
);

it("holds under drawn faults, heals, reloads and losses of the inspector", async () => {
  const examples: [number, Act[]][] = [
    [
      1,
      [
        ["pause", "n1"],
        ["pause", "n2"],
        ["heal", ""],
        ["noise", "n1"],
        ["lose", ""],
      ],
    ],
    [
      2,
      [
        ["kill", "n1"],
        ["kill", "n2"],
        ["kill", "n3"],
        ["reload", ""],
      ],
    ],
  ];
  await fc.assert(
    fc.asyncProperty(fc.nat(), fc.array(act, { minLength: 3, maxLength: 7 }), (seed, acts) => play(seed, acts)),
    { numRuns: 12, examples },
  );
});

it.each([
  ["leader", (sight: Sight) => ({ ...sight, lacks: "" }), ["blind", ""]],
  ["votes", (sight: Sight) => ({ ...sight, faults: { ...sight.faults, dropPercent: 0 } }), ["lose", ""]],
] as const)("catches a planted false statement on the %s", async (subject, plant, planted) => {
  await expect(play(1, [planted], (sight) => new Knowledge(plant(sight)))).rejects.toThrow(subject);
});
