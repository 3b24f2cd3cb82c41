/**
 * The nemesis injects the planned faults. It resolves roles to nodes, counts overlapping faults, and undoes each one.
 */
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import type { Settings } from "#protocol/settings";
import { ensembleName, spareEnsemble, type Cluster } from "./cluster.ts";
import { calmDisk, type DirectoryCopy, type DiskConditions } from "./disk.ts";
import {
  allFaultKinds,
  isLoss,
  leaderRole,
  operatorKinds,
  type Fault,
  type FaultKind,
  type Scene,
  type Trigger,
  type FaultTarget,
} from "./faults.ts";
import type { FramePick } from "./frame-rules.ts";
import { DataLossBudget } from "./data-loss-budget.ts";
import { calmNetwork, type LinkConditions } from "./network.ts";
import { isKnownAsOld } from "./old-copies.ts";
import { SimulatedOperator } from "./operator.ts";
import { streamOf, type SeededRandom } from "./random.ts";

export { faultKinds, type FaultKind } from "./faults.ts";

/** The assignment of roles to nodes. */
type Cast = Readonly<Record<string, NodeName>>;

/** An active fault, whose roles are resolved to node names. */
interface Hit extends Fault {
  /**
   * The targets that lose no data, because another disk has lost too much. They still go down if the fault requires it.
   */
  readonly spared: readonly NodeName[];
}

/** The kinds of data loss during which the node is down. */
const downKinds: ReadonlySet<FaultKind> = new Set(["loseObjects", "loseNewest", "emptyDisk", "gone"]);

export class Nemesis {
  /** How often each kind of fault has hit a node. */
  readonly counts = Object.fromEntries(allFaultKinds.map((kind) => [kind, 0])) as Record<FaultKind, number>;
  readonly losses: DataLossBudget;
  readonly operator: SimulatedOperator;
  readonly #cluster: Cluster;
  readonly #baseline: LinkConditions;
  readonly #disk: DiskConditions;
  /** Faults that have begun, with the nodes that their roles stood for. */
  readonly #hit = new Map<Fault, Hit>();
  /** The assignment of roles for each scene. */
  readonly #casts = new Map<number, Cast>();
  readonly #seed: string | number;
  /** The number of active faults that keep each node down, paused or cut off. */
  readonly #held = new Map<string, number>();
  readonly #random: SeededRandom;
  /** For each active fault with a frame rule, the function that ends the rule. */
  readonly #rules = new Map<Fault, () => () => void>();
  /** Copies of directories that will be put back. */
  readonly #copies = new Map<NodeName, DirectoryCopy>();
  /** For each node that was asked to stop, the number of its starts at that time. */
  readonly #stopping = new Map<NodeName, number>();
  #isHealed = false;

  /** `network` and `disk` are the background conditions, which apply while no fault changes them. */
  constructor(cluster: Cluster, network: LinkConditions, disk: DiskConditions, seed: string | number) {
    this.#cluster = cluster;
    this.losses = new DataLossBudget(cluster);
    this.operator = new SimulatedOperator(cluster, this.losses);
    this.#baseline = network;
    this.#disk = disk;
    this.#seed = seed;
    this.#random = streamOf(seed, "nemesis/acts");
  }

  /** Applies the background conditions to the network and the disks. */
  begin(): void {
    const { network, nodeNames } = this.#cluster;
    network.conditions = this.#baseline;
    for (const name of nodeNames) this.#cluster.host(name).disk.conditions = this.#disk;
  }

  schedule(plan: readonly Fault[]): void {
    for (const fault of plan) {
      const { scene, when } = fault;
      if (scene !== undefined && !this.#casts.has(scene.id)) {
        this.#casts.set(scene.id, {});
        this.#cluster.at(scene.atMs, () => this.#casts.set(scene.id, this.#cast(scene)));
      }
      this.#cluster.at(fault.atMs, () => {
        if (when === undefined) this.#happen(fault, {});
        else this.#await(fault, when, when.withinMs, (cast) => this.#happen(fault, cast));
      });
    }
  }

  /**
   * Calls back once, `delayMs` after the first matching frame within `withinMs`. @returns a function that cancels the
   * wait.
   */
  #await(fault: Fault, { frames, delayMs }: Trigger, withinMs: number, then: (cast: Cast) => void): () => void {
    const { network, time } = this.#cluster;
    let isWaiting = true;
    const end = network.rules.add({
      pick: this.#framesOf(fault, frames),
      act: "notice",
      seen: (sender, receiver) => {
        if (!isWaiting) return;
        isWaiting = false;
        end();
        time.after(delayMs * 1000, () => then({ sender, receiver }));
      },
    });
    time.after(withinMs * 1000, () => {
      isWaiting = false;
      end();
    });
    return end;
  }

  #happen(fault: Fault, frame: Cast): void {
    if (this.#isHealed) return;
    const { time, hash } = this.#cluster;
    const nodes = this.#named(fault, fault.nodes, frame);
    const spared = isLoss(fault.kind) ? nodes.filter((name) => this.#hidesTwin(fault) || !this.losses.begin(name)) : [];
    // A crash that waits for the disk is counted when it happens.
    const isWaiting = fault.kind === "crashWriting" || fault.kind === "crashRemoving";
    if (!isWaiting && (spared.length === 0 || spared.length < nodes.length)) this.counts[fault.kind] += 1;
    hash.text(`${fault.kind} ${nodes.join(" ")}`);
    const frames = fault.frames === undefined ? {} : { frames: this.#framesOf(fault, fault.frames, frame) };
    const hit: Hit = { ...fault, nodes, spared, ...frames };
    this.#hit.set(fault, hit);
    this.#begin(fault, hit);
    const end = (): void => {
      if (this.#hit.get(fault) !== hit || this.#isHealed) return;
      this.#hit.delete(fault);
      this.#end(fault, hit);
    };
    time.after(fault.forMs * 1000, end);
    if (fault.until !== undefined) this.#await(fault, fault.until, fault.forMs, end);
  }

  /**
   * A twin is detected only by the handshake (decision 0016). So none is started while a fault withholds exactly those
   * frames.
   */
  #hidesTwin({ kind }: Fault): boolean {
    const withholdsHello = (hit: Hit): boolean =>
      (hit.kind === "lose" || hit.kind === "hold") && hit.frames?.kinds?.includes("hello") === true;
    return kind === "twin" && [...this.#hit.values()].some(withholdsHello);
  }

  /** Ends all faults: it starts the stopped nodes and heals the links. Only the nodes that are `gone` stay down. */
  healAll(): void {
    const { network, nodeNames } = this.#cluster;
    this.#held.clear();
    this.#rules.clear();
    this.#hit.clear();
    this.#isHealed = true;
    network.heal();
    network.conditions = calmNetwork;
    for (const name of nodeNames) {
      const { disk } = this.#cluster.host(name);
      disk.conditions = calmDisk;
      disk.onceWriting(() => {});
      disk.whenRemoving = undefined;
      disk.endHang();
      this.#cluster.endTwin(name);
      this.#cluster.setRate(name, 1);
      this.#cluster.resume(name);
      this.#cluster.setConnected(name, true);
      this.#restoreTrust(name);
      // A node that is still stopping is killed, because it would otherwise exit after the healing and stay down.
      if (this.#cluster.node(name) !== undefined && this.#stopping.get(name) === this.#cluster.host(name).starts)
        this.#cluster.crash(name);
      if (!this.losses.gone.has(name)) this.#cluster.start(name);
    }
  }

  /** Whether no active fault affects this node. Some faults affect all nodes. */
  isWell(name: NodeName): boolean {
    if (this.losses.gone.has(name) || !this.#cluster.isUp(name)) return false;
    return [...this.#hit.values()].every(({ kind, nodes, frames }) => {
      const concerned = [...nodes, ...(frames?.from ?? []), ...(frames?.to ?? [])];
      return (
        (operatorKinds as readonly FaultKind[]).includes(kind) || (concerned.length > 0 && !concerned.includes(name))
      );
    });
  }

  /** Starts the nodes that were `gone`. */
  bringBack(): void {
    for (const name of this.losses.gone) this.#cluster.start(name);
    this.losses.gone.clear();
  }

  /** Resets the running node's `trustLease` to its configured value. */
  #restoreTrust(name: NodeName): void {
    const { trustLease } = this.#cluster.settingsOf(name);
    this.#cluster.configure(name, { trustLease });
  }

  /** Resolves roles to nodes, and omits the roles that no node has. */
  #named({ scene }: Fault, nodes: readonly FaultTarget[], frame: Cast): NodeName[] {
    const cast = { ...(scene === undefined ? this.#castNow() : this.#casts.get(scene.id)), ...frame };
    const names = this.#cluster.nodeNames;
    return nodes.map((who) => (names.includes(who) ? who : (cast[who] ?? ""))).filter((name) => name !== "");
  }

  #castNow(): Cast {
    return { [leaderRole]: this.#cluster.leader() ?? this.#random.pick(this.#cluster.nodeNames) };
  }

  #cast({ id, last = [] }: Scene): Cast {
    const random = streamOf(this.#seed, `scene/${id}`);
    const names = random.shuffle(this.#cluster.nodeNames);
    const leader = this.#cluster.leader() ?? random.pick(names);
    const others = names
      .filter((name) => name !== leader)
      .sort((a, b) => Number(last.includes(a)) - Number(last.includes(b)));
    return { [leaderRole]: leader, ...Object.fromEntries(others.map((name, index) => [`other${index + 1}`, name])) };
  }

  #framesOf(fault: Fault, { from, to, ...pick }: FramePick, frame: Cast = {}): FramePick {
    return {
      ...pick,
      ...(from === undefined ? {} : { from: this.#named(fault, from, frame) }),
      ...(to === undefined ? {} : { to: this.#named(fault, to, frame) }),
    };
  }

  #begin(fault: Fault, hit: Hit): void {
    const { kind, nodes, spared, amount, frames } = hit;
    const { network } = this.#cluster;
    for (const [from, to] of this.#linksOf(hit)) this.#hold(`cut ${from} ${to}`, () => network.cut(from, to));
    if (kind === "weather") network.conditions = fault.conditions ?? this.#baseline;
    if (frames !== undefined && (kind === "lose" || kind === "hold" || kind === "again"))
      this.#rules.set(fault, network.rules.add({ pick: frames, act: kind }));
    if (fault.settings !== undefined) for (const name of nodes) this.#configure(name, fault.settings);
    if (kind === "slowLink") for (const name of nodes) this.#cluster.setBandwidth(name, amount, hit.forMs);
    if (this.#operate(kind, nodes)) return;
    for (const name of nodes) {
      if (!spared.includes(name)) this.#inflict(kind, name, amount);
      else if (downKinds.has(kind)) this.#inflict("crash", name, 0);
    }
  }

  /** Sets the node's settings for its next start. A virtual machine still trusts no lease. */
  #configure(name: NodeName, settings: Partial<Settings>): void {
    const host = this.#cluster.host(name);
    host.settings = { ...settings, ...(host.settings.trustLease === false ? { trustLease: false } : {}) };
  }

  /** Runs the fault if it is an operator's command. @returns whether it was one. */
  #operate(kind: FaultKind, nodes: readonly NodeName[]): boolean {
    const { operator } = this;
    if (kind === "members") operator.changeMembers(ensembleName, nodes);
    else if (kind === "stepDown") operator.stepDown(this.#cluster.home);
    else if (kind === "removeNode") for (const name of nodes) operator.remove(name);
    else if (kind === "recreate") operator.recreate(spareEnsemble, nodes);
    else return false;
    return true;
  }

  #crashCounted(kind: FaultKind, name: NodeName, amount?: number): void {
    if (this.#cluster.isUp(name)) this.counts[kind] += 1;
    this.#cluster.crash(name, amount);
  }

  #inflict(kind: FaultKind, name: NodeName, amount: number): void {
    const cluster = this.#cluster;
    const { disk } = cluster.host(name);
    const worse = (change: Partial<DiskConditions>): void => {
      disk.conditions = { ...disk.conditions, ...change };
    };
    switch (kind) {
      case "crash":
      case "powerCut":
      case "settings":
        return this.#hold(`down ${name}`, () => cluster.crash(name, amount));
      case "crashWriting":
        return disk.onceWriting(() => this.#crashCounted(kind, name, amount));
      case "crashRemoving":
        disk.whenRemoving = () => this.#crashCounted(kind, name);
        return undefined;
      case "hungDisk":
        return this.#hold(`hung ${name}`, () => disk.hang());
      case "depose":
        return this.#restartOthers(name);
      case "restart":
        return this.#hold(`down ${name}`, () => {
          this.#stopping.set(name, cluster.host(name).starts);
          cluster.stop(name);
        });
      case "loseObjects":
        this.#holdDown(name);
        return disk.loseObjects(amount);
      case "loseNewest":
        this.#holdDown(name);
        return disk.loseNewest(amount);
      case "emptyDisk":
        this.#holdDown(name);
        return cluster.replaceDisk(name);
      case "oldCopy":
        return void this.#copies.set(name, disk.copy());
      case "twin":
        return cluster.startTwin(name);
      case "gone":
        this.losses.gone.add(name);
        return this.#hold(`down ${name}`, () => cluster.crash(name));
      case "pause":
      case "suspend":
      case "standstill":
        return this.#hold(`paused ${name}`, () => cluster.pause(name, kind));
      case "disconnect":
      case "blip":
        return this.#hold(`offline ${name}`, () => cluster.setConnected(name, false));
      case "clockRate":
        return cluster.setRate(name, amount);
      case "wallJump":
        return cluster.jumpWall(name, amount);
      case "slowDisk":
        return worse({ stalls: 0.3, stallUs: amount * 1000, meanSyncUs: 2000 });
      case "failingDisk":
        return worse({ failures: amount });
      case "fullDisk":
        return worse({ full: true });
      case "rot":
        this.#rotAtRest(name, amount, (ensemble, key) => disk.rot(ensemble, key));
        return worse({ rot: amount / 4 });
      case "rotLeaves":
        this.#rotAtRest(name, amount, (ensemble, key) => disk.rotLeaf(ensemble, key));
        return worse({ leafRot: amount / 4 });
      case "rotPages":
        return this.#hold(`down ${name}`, () => cluster.stop(name));
      case "droppedWrites":
        return worse({ drops: () => this.#random.chance(amount / 2) });
      case "misdirected":
        return worse({ misdirected: amount / 4 });
      case "untrustedLease":
        return cluster.configure(name, { trustLease: false });
      default:
        return undefined;
    }
  }

  /**
   * A disk may be changed only while no process uses it. A node that another fault holds down may still be stopping
   * gracefully.
   */
  #holdDown(name: NodeName): void {
    this.#hold(`down ${name}`, () => undefined);
    this.#cluster.crash(name);
  }

  /** While the leader is cut off, this restarts the other nodes, so that they keep only what is on their disks. */
  #restartOthers(leader: NodeName): void {
    const cluster = this.#cluster;
    for (const name of cluster.nodeNames) {
      if (name === leader || this.#held.has(`down ${name}`)) continue;
      cluster.crash(name);
      cluster.time.after(this.#random.below(30_000), () => {
        if (!this.#held.has(`down ${name}`)) cluster.start(name);
      });
    }
  }

  #rotAtRest(name: NodeName, share: number, rot: (ensemble: EnsembleName, key: string) => void): void {
    const { disk } = this.#cluster.host(name);
    for (const ensemble of disk.ensembles) {
      for (const key of disk.sortedKeys(ensemble)) if (this.#random.chance(share)) rot(ensemble, key);
    }
  }

  #end(fault: Fault, hit: Hit): void {
    const { kind, nodes, spared, amount } = hit;
    const { network, time } = this.#cluster;
    for (const [from, to] of this.#linksOf(hit)) this.#release(`cut ${from} ${to}`, () => network.healLink(from, to));
    if (kind === "weather") network.conditions = this.#baseline;
    const release = this.#rules.get(fault)?.();
    if (release !== undefined) time.after(amount * 1000, release);
    this.#rules.delete(fault);
    for (const name of nodes) {
      if (!spared.includes(name)) {
        this.#relieve(kind, name, amount);
        if (isLoss(kind)) this.losses.end(name);
      } else if (downKinds.has(kind)) this.#relieve("crash", name, 0);
    }
  }

  #relieve(kind: FaultKind, name: NodeName, amount: number): void {
    const cluster = this.#cluster;
    const { disk } = cluster.host(name);
    switch (kind) {
      case "crash":
      case "powerCut":
      case "settings":
      case "loseObjects":
      case "loseNewest":
      case "emptyDisk":
        return this.#release(`down ${name}`, () => cluster.start(name));
      case "oldCopy":
        cluster.crash(name);
        this.#putBack(name, this.#copies.get(name));
        return this.#startUnlessHeld(name);
      case "twin":
        return this.#endTwin(name, amount !== 0);
      case "crashWriting":
        // The crash may not have happened yet, and another fault may keep the node down.
        disk.onceWriting(() => {});
        return this.#startUnlessHeld(name);
      case "rotPages":
        return this.#release(`down ${name}`, () => {
          cluster.crash(name);
          for (let n = 1; n <= amount; n += 1) disk.rotPage();
          cluster.start(name);
        });
      case "restart":
        // The node may still be stopping, so it is killed before the start.
        return this.#release(`down ${name}`, () => {
          cluster.crash(name);
          cluster.start(name);
        });
      case "pause":
      case "suspend":
      case "standstill":
        return this.#release(`paused ${name}`, () => cluster.resume(name));
      case "crashRemoving":
        disk.whenRemoving = undefined;
        return this.#startUnlessHeld(name);
      case "hungDisk":
        return this.#release(`hung ${name}`, () => disk.endHang());
      case "disconnect":
      case "blip":
        return this.#release(`offline ${name}`, () => cluster.setConnected(name, true));
      case "clockRate":
        return cluster.setRate(name, 1);
      case "slowDisk":
      case "failingDisk":
      case "fullDisk":
      case "rot":
      case "rotLeaves":
      case "misdirected":
      case "droppedWrites":
        disk.conditions = this.#disk;
        return undefined;
      case "untrustedLease":
        return this.#restoreTrust(name);
      default:
        return undefined;
    }
  }

  /**
   * Restores an old copy of a directory, unless no node could detect it as old. Such a copy would break promises by
   * design (docs/internals/decisions/0016).
   */
  #putBack(name: NodeName, copy: DirectoryCopy | undefined): void {
    if (copy === undefined || this.#knownAsOld(name, copy).includes(false)) return;
    this.losses.note(name);
    this.#cluster.replaceDisk(name, copy);
  }

  /** If the twin has taken over, the first directory is an old copy. It comes back only as `putBack` allows it. */
  #endTwin(name: NodeName, putsBack: boolean): void {
    const cluster = this.#cluster;
    const known = this.#knownAsOld(name, cluster.host(name).disk);
    const copy = cluster.endTwin(name);
    const stays = copy !== undefined && known.includes(true) && known.includes(false);
    if (!putsBack && !stays) return;
    cluster.crash(name);
    if (stays) cluster.replaceDisk(name, copy);
    else this.#putBack(name, copy);
    this.#startUnlessHeld(name);
  }

  /** For each other node, whether it would refuse this directory. */
  #knownAsOld(name: NodeName, { manager }: Pick<DirectoryCopy, "manager">): boolean[] {
    const others = this.#cluster.nodeNames.filter((other) => other !== name);
    return others.map((other) => isKnownAsOld(manager, this.#cluster.host(other).disk.manager));
  }

  #startUnlessHeld(name: NodeName): void {
    if (!this.#held.has(`down ${name}`)) this.#cluster.start(name);
  }

  /**
   * Counts the faults that hold one condition, such as a node that is down. The condition ends with the last of them.
   */
  #hold(name: string, begin: () => void): void {
    const holders = this.#held.get(name) ?? 0;
    this.#held.set(name, holders + 1);
    if (holders === 0) begin();
  }

  #release(name: string, end: () => void): void {
    const holders = this.#held.get(name);
    // `healAll` has released the condition already.
    if (holders === undefined) return;
    if (holders > 1) {
      this.#held.set(name, holders - 1);
      return;
    }
    this.#held.delete(name);
    end();
  }

  /** Returns the directed links that a partition cuts. Clients belong to no side, so they reach every running node. */
  #linksOf({ kind, nodes, amount }: Hit): (readonly [NodeName, NodeName])[] {
    const all = this.#cluster.nodeNames;
    const [first = "", second = ""] = nodes;
    const others = all.filter((name) => !nodes.includes(name));
    const links: (readonly [NodeName, NodeName])[] = [];
    if (kind === "cut") {
      for (const other of nodes.slice(1)) if (other !== first) links.push([first, other], [other, first]);
      return links;
    }
    if (kind === "oneWay") return first === second ? [] : [[first, second]];
    if (kind === "isolate" || kind === "depose") {
      // An amount of 0 cuts both directions, 1 cuts the node's outgoing links, and 2 its incoming ones.
      for (const other of others) {
        if (amount !== 2) links.push([first, other]);
        if (amount !== 1) links.push([other, first]);
      }
    } else if (kind === "split") {
      for (const one of nodes) for (const other of others) links.push([one, other], [other, one]);
    }
    return links;
  }
}
