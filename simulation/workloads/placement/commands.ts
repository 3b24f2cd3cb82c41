/** The procedure in which an operator overrules the planner: by a refused change, a pause and other replica counts. */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import type { EnsembleName } from "#protocol/identifiers";
import { internalsOf } from "#services/cluster/client-internals";
import type { SeededRandom } from "../../random.ts";
import type { Stage } from "../stage.ts";
import { replicas, type Roster } from "./roster.ts";

/** The planner notices a change, or a node that is down, within this time. */
const noticeMs = 1500;

export async function placeByHand(
  stage: Stage,
  roster: Roster,
  ensemble: EnsembleName,
  random: SeededRandom,
): Promise<boolean> {
  const { cluster } = stage;
  const { waits, client } = roster;
  if (!roster.canLoseNode || stage.losses > 0) return false;
  await roster.growTo(replicas + 1);
  await waits.until("the other faults end", () => stage.areNodesLeftAlone);
  await roster.untilWhole();
  const setPaused = (isPaused: boolean): Promise<void> =>
    waits.ask(client(), "the pause", (admin) => internalsOf(admin).setPaused(isPaused));
  const place = (count: number): Promise<void> =>
    waits.ask(client(), "the new count", (admin) => admin.place(ensemble, { replicas: count }));
  const untilMembers = (count: number): Promise<void> =>
    waits.untilStatus(client(), `${ensemble} has ${count} members`, ({ ensembles, moves }) => {
      const views = ensembles[ensemble]?.views ?? [];
      return views.flat().length === count && moves === undefined ? "" : JSON.stringify(views);
    });
  // The planner may notice a node's return only after the pause, and then wants a larger root ensemble. One resume must suffice.
  const untilWhole = async (): Promise<void> => {
    if (await roster.isWholeWhilePaused()) return;
    await setPaused(false);
    await roster.untilWhole();
    await setPaused(true);
    await roster.untilWhole();
  };

  await setPaused(true);
  await untilWhole();
  const [add = ""] = cluster.membersOf(ensemble);
  await waits.ask(client(), "the refusal", (admin) => admin.updateMembers(ensemble, [{ add }]), "ALREADY_MEMBER");
  // A whole cluster has no pinned ensemble.
  await untilWhole();
  await place(replicas + 1);
  await waits.pass(noticeMs);
  if (cluster.membersOf(ensemble).length > replicas) stage.found("placement", `M7: ${ensemble} grows during a pause`);
  await setPaused(false);
  await untilMembers(replicas + 1);

  const [down] = random.shuffle(cluster.membersOf(ensemble).filter((node) => node !== cluster.leader(rootEnsemble)));
  if (down !== undefined) cluster.crash(down);
  await waits.pass(noticeMs);
  await place(replicas);
  await untilMembers(replicas);
  if (down === undefined) return true;
  if (cluster.membersOf(ensemble).includes(down))
    stage.found("placement", `count: ${ensemble} drops a running member, and keeps ${down}, which is down`);
  cluster.start(down);
  return true;
}
