/** The changes of leader that the nodes remember, also from times when no page was open. */
import { type LeaderChange, mergeLeaderChanges } from "#protocol/consensus/leader-change";
import { leaderChangesPrefix } from "../../history/active-state.ts";
import { steady } from "../widgets/memo.ts";
import { world } from "../state/model.ts";
import { durationText } from "../widgets/text.ts";

/** The remembered changes of leader, newest first. */
export const leaderChanges = steady(() =>
  mergeLeaderChanges(
    [...world.value.actors.values(), ...world.value.remembered]
      .filter(({ actor }) => actor.startsWith(leaderChangesPrefix))
      .flatMap(({ context: { changes } }) => (Array.isArray(changes) ? (changes as LeaderChange[]) : [])),
  ),
);

export function changeTitle({
  leader,
  ensemble,
  previous,
}: Pick<LeaderChange, "leader" | "ensemble" | "previous">): string {
  return previous === "" || previous === leader
    ? `${leader} was elected to lead ${ensemble}`
    : `${leader} took over ${ensemble} from ${previous}`;
}

export function changeCause({ leader, previous, cause, lostAtMs, electedAtMs }: LeaderChange): string {
  if (lostAtMs === null) return `${leader} had known no leader since its start.`;
  return `The leadership of ${previous} ended: ${cause}. ${leader} led ${durationText(electedAtMs - lostAtMs)} after that was noticed.`;
}
