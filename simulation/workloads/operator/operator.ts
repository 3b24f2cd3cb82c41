/**
 * The workload `operator` follows the procedures of the manual: it adds and removes nodes, takes backups, restores a
 * lost cluster or a lost shard, and recovers ensembles that have lost their majority. It reads from the disks which
 * writes that has really lost, and tells the other workloads.
 */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import type { NodeName } from "#protocol/identifiers";
import type { RestorePlan } from "#services/backup/restore";
import { planAllRecoveries, type Recovery, statusForRecovery } from "#services/client/recovery-plan";
import { internalsOf } from "#services/cluster/client-internals";
import { ensembleName } from "../../cluster.ts";
import { type Fault, type FaultKind, procedures } from "../../faults.ts";
import type { Setup } from "../../plan.ts";
import type { SeededRandom } from "../../random.ts";
import { spread } from "../draws.ts";
import { EntryHistory } from "../entries.ts";
import { placementSettings, plainFaults, replicas, Roster, spareNodes } from "../placement/roster.ts";
import type { Stage } from "../stage.ts";
import type { DrawnFault, Workload, WorkloadKind } from "../workload.ts";
import { killRestore } from "./killed-restore.ts";
import { read, restore, save } from "./saved-cluster.ts";

export const operator: WorkloadKind = {
  brings: procedures.operator,
  tolerates: [...plainFaults, ...procedures.placement],
  shape: () => ({ spareNodes, settings: placementSettings }),
  plan,
  create: (stage) => new Operator(stage),
};

/** A lost shard needs a spare node, so a run has it at most once in each half minute. */
function plan(random: SeededRandom, kinds: readonly FaultKind[], setup: Setup): DrawnFault[] {
  const others = kinds.filter((kind) => kind !== "lostShard");
  const drawn = others.length === 0 ? [] : spread(random, others, setup, random.between(2, 3));
  const losesShard = kinds.includes("lostShard") && (others.length === 0 || random.chance(0.4));
  return losesShard ? [...drawn, ...spread(random, ["lostShard"], setup, 1)] : drawn;
}

/** The version of each key's newest write, by `ENSEMBLE/KEY`. */
type Versions = ReadonlyMap<string, string>;

/** The time within which the writes that are in flight have reached a majority, or have failed. */
const inFlightMs = 300;
/** Nobody rebuilds a cluster sooner than the wall clocks of the run can differ. */
const rebuildMs = 20_000;
/** The applications work this long on the restored or recovered data before the next fault. */
const afterLossMs = 3000;

class Operator implements Workload {
  readonly #stage: Stage;
  readonly #roster: Roster;
  readonly #entries: EntryHistory;
  /** The last backup of the current cluster, with the writes that it must have. */
  #saved: { readonly file: string; readonly versions: Versions } | undefined;
  #lostKeys = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#roster = new Roster(stage, "operator");
    this.#entries = new EntryHistory(stage, ensembleName);
  }

  get counts(): Readonly<Record<string, number>> {
    return { entries: this.#entries.acknowledged, lostKeys: this.#lostKeys };
  }

  begin(): void {
    this.#entries.create(5);
    this.#entries.start(this.#stage.random("operator/entries"), 400);
  }

  async perform({ kind }: Fault, random: SeededRandom): Promise<boolean> {
    if (kind === "join") return this.#roster.join();
    if (kind === "decommission") return this.#decommission(random);
    if (kind === "lostShard") return this.#loseShard(random);
    if (kind === "backup") await this.#backUp();
    else if (kind === "restore") await this.#restore(random);
    else await this.#recover(random);
    return true;
  }

  async finish(): Promise<void> {
    const { waits } = this.#roster;
    const entries = this.#entries;
    await this.#roster.untilWhole();
    entries.stop();
    await waits.until("the last writes end", () => entries.isIdle);
    entries.judge();
    await waits.until("the entries are read", () => entries.isIdle);
  }

  async #decommission(random: SeededRandom): Promise<boolean> {
    const { cluster } = this.#stage;
    const roster = this.#roster;
    if (!roster.canLoseNode) return false;
    await roster.growTo(replicas + 1);
    await roster.remove(random.pick(cluster.present));
    return true;
  }

  async #backUp(): Promise<void> {
    const { waits, client } = this.#roster;
    await this.#roster.untilWhole();
    const versions = this.#stage.cluster.ledger.versions();
    await waits.pass(inFlightMs);
    await waits.ask(client(), "the backup", async () => (this.#saved = { file: await save(client()), versions }));
  }

  /** All disks are lost. The operator forms a new cluster, restores the last backup, and restarts the clients. */
  async #restore(random: SeededRandom): Promise<void> {
    const { cluster, nemesis } = this.#stage;
    const { waits, client, roomy } = this.#roster;
    if (this.#saved === undefined) await this.#backUp();
    await waits.pass(random.between(0, 2500));
    if (this.#saved === undefined) return;
    const { file, versions } = this.#saved;
    const lost = changed(cluster.ledger.versions(), versions);
    this.#saved = undefined;
    this.#beginLoss(true);
    nemesis.operator.reconnect();
    cluster.destroy();
    await waits.pass(rebuildMs);
    cluster.members = roomy;
    for (const name of roomy) cluster.admit(name);
    await waits.untilStatus(client(), "the new cluster forms", ({ health }) =>
      health?.healthy === true ? "" : JSON.stringify(health),
    );
    await this.#restoreFile(file, { access: true });
    await this.#endLoss(true, lost);
  }

  async #restoreFile(file: string, options: RestorePlan): Promise<void> {
    const { waits, client } = this.#roster;
    const checked = await read(file);
    const killedIn = await killRestore(this.#stage, waits, checked, options);
    const repeated = (): Promise<unknown> => restore(client(), checked, { ...options, continue: true });
    // A restore that has died after the removal of its last mark leaves nothing to continue.
    await waits.ask(client(), "the restore", repeated, killedIn === "finishing" ? "ENSEMBLE_EXISTS" : "");
  }

  /** Two members of an ensemble are lost, while the third is behind. The operator runs `recover --all`. */
  async #recover(random: SeededRandom): Promise<void> {
    const stage = this.#stage;
    const { waits } = this.#roster;
    const { cluster } = stage;
    // The manual has the operator start all remaining nodes first, so no other fault may keep one down.
    await waits.until("the other faults end", () => stage.areNodesLeftAlone);
    const [survivor, ...victims] = random.shuffle(await this.#homeMembers());
    if (survivor === undefined) return;
    cluster.setConnected(survivor, false);
    await waits.pass(random.pick([0, 300, 2000]));
    this.#beginLoss(false);
    for (const name of victims) cluster.retire(name);
    cluster.setConnected(survivor, true);
    cluster.start(survivor);
    await waits.until("the other faults end", () => stage.areNodesLeftAlone);
    await waits.pass(2000);
    const { lost } = await this.#recoverAll(victims);
    await this.#endLoss(false, lost);
  }

  /** All members of a shard are lost. The operator runs `recover --all --empty`, and then `restore --only`. */
  async #loseShard(random: SeededRandom): Promise<boolean> {
    const stage = this.#stage;
    const roster = this.#roster;
    const { cluster } = stage;
    const { waits } = roster;
    if (!roster.canLoseNode) return false;
    await roster.growTo(replicas + random.between(1, 2));
    if (this.#saved === undefined) await this.#backUp();
    await waits.pass(random.between(0, 2500));
    await waits.until("the other faults end", () => stage.areNodesLeftAlone);
    const saved = this.#saved;
    const victims = await this.#homeMembers();
    if (saved === undefined || victims.length === 0) return false;
    this.#saved = undefined;
    this.#beginLoss(true);
    for (const name of victims) cluster.retire(name);
    await waits.until("the other faults end", () => stage.areNodesLeftAlone);
    await waits.pass(2000);
    const { lost, emptied } = await this.#recoverAll(victims, saved.versions);
    if (emptied.length > 0) await this.#restoreFile(saved.file, { only: emptied });
    await this.#endLoss(true, lost);
    return true;
  }

  /** Returns the members of the home ensemble once the cluster is whole, or none if the run is stuck. */
  async #homeMembers(): Promise<readonly NodeName[]> {
    const { cluster } = this.#stage;
    await this.#roster.untilWhole();
    // A handover may have begun since the status.
    await this.#roster.waits.until("a leader serves", () => cluster.leader() !== undefined);
    return cluster.isStuck ? [] : cluster.membersOf(cluster.home);
  }

  /**
   * Recovers each ensemble that has lost its majority, and starts the lost nodes with empty disks.
   * @param saved the writes of a backup. With them, an ensemble without a copy is emptied.
   */
  async #recoverAll(
    victims: readonly NodeName[],
    saved?: Versions,
  ): Promise<{ readonly lost: ReadonlySet<string>; readonly emptied: readonly string[] }> {
    const { cluster } = this.#stage;
    const { waits, client } = this.#roster;
    let recoveries: readonly Recovery[] = [];
    await waits.ask(client(), "the status", async (admin) => {
      const status = await statusForRecovery(client().api);
      const kept = saved === undefined ? new Map<NodeName, string[]>() : await internalsOf(admin).keptCopies();
      const planned = planAllRecoveries(status, kept, { empties: saved !== undefined });
      // If every survivor keeps a former copy of an ensemble, the command advises to recover it from one of those.
      const fromFormer = planned.withoutCopy.flatMap((ensemble) =>
        [...kept].flatMap(([node, names]) => (names.includes(ensemble) ? { ensemble, node } : [])).slice(0, 1),
      );
      recoveries = [...planned.recoveries, ...fromFormer];
    });
    const emptied = recoveries.flatMap(({ ensemble, isEmpty }) => (isEmpty === true ? ensemble : []));
    const isKept = (ensemble: string, node: NodeName): boolean =>
      !emptied.includes(ensemble) && (recoveries.find((one) => one.ensemble === ensemble)?.node ?? node) === node;
    const restored = [...(saved ?? [])].filter(([key]) => emptied.some((name) => key.startsWith(`${name}/`)));
    const lost = changed(cluster.ledger.versions(), new Map([...cluster.ledger.versions(isKept), ...restored]));
    const rank = ({ ensemble }: Recovery): number => (ensemble === rootEnsemble ? 0 : 1);
    for (const { ensemble, node, isEmpty } of recoveries.toSorted((a, b) => rank(a) - rank(b)))
      await waits.ask(client(), `the recovery of ${ensemble}`, (admin) =>
        isEmpty === true ? internalsOf(admin).recoverEmpty(ensemble, node) : admin.recover(ensemble, node),
      );
    cluster.members = [...cluster.present, ...victims];
    for (const name of victims) {
      cluster.replaceDisk(name);
      cluster.admit(name);
    }
    return { lost, emptied };
  }

  #beginLoss(isRebuilt: boolean): void {
    const stage = this.#stage;
    stage.losses += 1;
    stage.isLosing = true;
    for (const { began } of stage.lossListeners) began?.(isRebuilt);
  }

  #endLoss(isRebuilt: boolean, keys: ReadonlySet<string>): Promise<void> {
    this.#lostKeys += keys.size;
    this.#stage.isLosing = false;
    for (const { ended } of this.#stage.lossListeners) ended?.({ isRebuilt, keys });
    return this.#roster.waits.pass(afterLossMs);
  }
}

/** Returns the keys whose versions differ. */
function changed(newest: Versions, kept: Versions): ReadonlySet<string> {
  return new Set([...newest.keys(), ...kept.keys()].filter((key) => newest.get(key) !== kept.get(key)));
}
