/** Procedures that bring the planner into situations which random faults rarely reach, and in which it must wait. */
import type { EnsembleName } from "#protocol/identifiers";
import type { Stage } from "../stage.ts";
import { type MoveChecker, repairLevelBytes } from "./move-checker.ts";
import { replaceAfterMs, replicas, type Roster } from "./roster.ts";

/**
 * A node with several replicas is lost, while only a new node has room, and not for all of them. The orders to change
 * members are lost too, so that the planner decides again before the first copy has begun.
 */
export async function tightRepair(
  stage: Stage,
  roster: Roster,
  checker: MoveChecker,
  ensembles: readonly EnsembleName[],
): Promise<boolean> {
  const { cluster, setup } = stage;
  if (setup.diskBytes === undefined) return false;
  await roster.untilWhole();
  const [target] = roster.spares;
  const holder = cluster.present.find((node) => ensembles.every((name) => cluster.membersOf(name).includes(node)));
  if (target === undefined || holder === undefined) return false;
  const sizes = ensembles.map((name) => cluster.ledger.bytesAt(holder, name));
  const nodes = [...cluster.present, target];
  for (const name of nodes) {
    const { disk } = cluster.host(name);
    const roomBytes = name === target ? 1.2 * Math.max(...sizes) + 30_000 : 0;
    disk.foreignBytes += Math.max(0, (setup.diskBytes[name] ?? 0) - disk.usedBytes - repairLevelBytes - roomBytes);
  }
  checker.filledMs = cluster.nowMs;
  await roster.join();
  cluster.crash(holder);
  const endLoss = cluster.network.rules.add({ pick: { kinds: ["members"] }, act: "lose" });
  await roster.waits.pass(replaceAfterMs + 3000);
  endLoss();
  await roster.waits.pass(1000);
  for (const name of nodes) cluster.host(name).disk.foreignBytes = 0;
  cluster.start(holder);
  return true;
}

/** The operator removes a running member of an ensemble, while each node that could take its replica is away. */
export async function leaveInOutage(stage: Stage, roster: Roster, ensemble: EnsembleName): Promise<boolean> {
  const { cluster } = stage;
  if (!roster.canLoseNode) return false;
  await roster.growTo(replicas + 1);
  await roster.untilWhole();
  const members = cluster.membersOf(ensemble);
  const [leaving] = members;
  if (leaving === undefined) return false;
  for (const node of cluster.present.filter((name) => !members.includes(name))) {
    cluster.setConnected(node, false);
    stage.after(replaceAfterMs, () => cluster.setConnected(node, true));
  }
  stage.disturb(replaceAfterMs);
  await roster.waits.pass(1000);
  await roster.remove(leaving);
  return true;
}
