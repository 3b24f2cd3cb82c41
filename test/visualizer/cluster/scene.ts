/** Three real nodes in virtual time, the faults that a test causes in them, and the truth about their leaders. */
import fc from "fast-check";
import type { Batch, Bus } from "#protocol/ports";
import { loadLocks } from "#services/features/locks/client/calls";
import { Cluster, type SimulatedClient } from "#simulation/cluster";
import { faultless, type Faults } from "#visualizer/cluster/faults";

export const names = ["n1", "n2", "n3"];
/** After this long, the cluster has come to rest under any fault. */
export const restMs = 15_000;
/** An inspector that keeps this many entries has forgotten all of them after `rollMs`. */
export const retained = 512;
export const rollMs = 400_000;

/** `outage` stops NATS for a while, and `blind` cuts only the inspector off from it. A fault of `leader` hits whoever leads. */
const kinds = ["kill", "pause", "cut", "lose", "heal", "outage", "blind", "reload", "roll", "noise"] as const;
export type Act = readonly [what: (typeof kinds)[number], node?: string];
export const anyAct: fc.Arbitrary<Act> = fc.tuple(fc.constantFrom(...kinds), fc.constantFrom(...names, "leader"));

export interface Leader {
  readonly node: string;
  readonly epoch: number;
}

export class Scene {
  readonly cluster: Cluster;
  readonly client: SimulatedClient;
  /** The inspector's bus. */
  readonly bus: Bus;
  faults: Faults = faultless;
  /** For each leadership that an act has ended: that act, and the faults in force after it. */
  readonly ends: (Leader & { readonly act: Act[0]; readonly faults: Faults })[] = [];

  /** @param seen changes each batch of the trace on its way to the inspector. */
  constructor(seed: number, nodes = 3, seen = (batch: Batch): Batch => batch) {
    this.cluster = new Cluster({ seed, nodes, members: names, ensembles: {} });
    for (const name of names) this.cluster.start(name);
    this.client = this.cluster.client("page", 60_000);
    const { bus } = this.client;
    const subscribeTraces = (onBatch: (batch: Batch) => void) =>
      this.cluster.nodeNames.map((node) => bus.subscribe({ kind: "trace", node }, (batch) => onBatch(seen(batch))))[0]!;
    const own = { publish: bus.publish.bind(bus), listen: bus.listen.bind(bus), address: bus.address };
    this.bus = { subscribeTraces, ...own } as unknown as Bus;
  }

  /** Creates `demo`, and takes the lock `job` in it. */
  async prepare(run = (ms: number) => this.run(ms)): Promise<void> {
    const { api, ensemble } = this.client;
    await loadLocks();
    await run(restMs);
    void api.admin.createEnsemble("demo", { members: names });
    await run(restMs);
    void ensemble.session({ ttlMs: 3_600_000 }).then((session) => ensemble.acquire("job", { session }));
    await run(restMs);
  }

  run(ms: number): Promise<void> {
    return this.cluster.runUntil(this.cluster.nowMs + ms);
  }

  get running(): string[] {
    return names.filter((name) => ![...this.faults.dead, ...this.faults.paused].includes(name));
  }

  peerOn(node: string) {
    return this.cluster
      .node(node)
      ?.status()
      .peers.find(({ ensemble }) => ensemble === "demo");
  }

  get leader(): Leader | undefined {
    return this.running.flatMap((node) => {
      const peer = this.peerOn(node);
      return peer?.serving === true ? { node, epoch: peer.epoch } : [];
    })[0];
  }

  /** Causes a fault of the nodes, or heals all. @returns the note with which the controls would announce it. */
  cause([what, named = ""]: Act): string | undefined {
    const { cluster, faults } = this;
    const node = named === "leader" ? (this.leader?.node ?? "n1") : named;
    if (what === "noise") return `${node} was told to step down as leader of root`;
    if (what === "lose") {
      for (const from of names) for (const to of names) cluster.network.cut(from, to);
      this.faults = { ...faults, dropPercent: 100 };
    } else if (what === "heal") {
      cluster.network.heal();
      for (const name of faults.paused) cluster.resume(name);
      for (const name of faults.dead) cluster.start(name);
      this.faults = faultless;
    } else if (what === "cut" && !faults.cuts.flat().includes(node)) {
      for (const other of names.filter((name) => name !== node)) {
        cluster.network.cut(node, other);
        cluster.network.cut(other, node);
      }
      this.faults = { ...faults, cuts: [...faults.cuts, [node]] };
      return `${node} was cut off`;
    } else if (what === "kill" && this.running.includes(node)) {
      cluster.crash(node);
      this.faults = { ...faults, dead: [...faults.dead, node] };
      return `${node} was killed`;
    } else if (what === "pause" && this.running.includes(node)) {
      cluster.pause(node, "pause");
      this.faults = { ...faults, paused: [...faults.paused, node] };
      return `${node} was paused`;
    }
    return undefined;
  }

  setNats(what: "outage" | "blind", isUp: boolean): void {
    this.client.bus.setConnected(isUp);
    if (what === "outage") for (const node of this.cluster.nodeNames) this.cluster.setConnected(node, isUp);
  }

  /** Call it once the cluster has come to rest after an act. */
  noteEnd(before: Leader | undefined, [act]: Act): void {
    if (before !== undefined && this.leader?.epoch !== before.epoch)
      this.ends.push({ ...before, act, faults: this.faults });
  }

  /**
   * Returns what is false in the story of the election that has followed the last end of a leadership before this epoch.
   * A member that was restarted has forgotten the leader, and says only that.
   */
  liesInStory(epoch: number, previous: string, story: string): string[] {
    const end = this.ends.findLast((one) => one.epoch < epoch);
    if (end === undefined || story.includes("since its start")) return [];
    const { node, act, faults } = end;
    const named = (pattern: RegExp): string[] => pattern.exec(story)?.[0].match(/n\d/g) ?? [];
    const checks = {
      "the previous leader": previous === node,
      "a kill": named(/(n\d and )?n\d \w+ (killed|dead)/).every((one) => faults.dead.includes(one)),
      "a pause": named(/(n\d and )?n\d \w+ paused/).every((one) => faults.paused.includes(one)),
      "a cut": named(/(n\d and )?n\d \w+ cut off/).every((one) => faults.cuts.flat().includes(one)),
      "lost messages": faults.dropPercent === 100 || !story.includes("are lost"),
      "another ensemble": !story.includes("root"),
      NATS: act !== "outage" || story.includes("connection to NATS"),
      "the fault":
        !["kill", "pause", "cut", "lose"].includes(act) || /killed|dead|paused|cut off|are lost|NATS/.test(story),
    };
    return Object.entries(checks).flatMap(([what, holds]) => (holds ? [] : `${what}: ${story} ${JSON.stringify(end)}`));
  }
}
