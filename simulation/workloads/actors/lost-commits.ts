/** The fault `lostCommits`, which waits for the commits of processes instead of a time. */
import type { Batch } from "#protocol/ports";
import type { SeededRandom } from "../../random.ts";
import type { Stage } from "../stage.ts";

/**
 * Loses one of the next commits of each process, with all its repetitions. The process cannot tell whether it was
 * stored. Its other requests arrive, so it can find that out, while other processes go on changing the actor.
 */
export function loseCommits(stage: Stage, processes: readonly string[], random: SeededRandom, lost: () => void): void {
  for (const name of processes) {
    let doomedId: number | undefined;
    const selects = ({ messages }: Batch): boolean =>
      messages.some((message) => {
        if (message.type !== "request" || message.op !== "commit") return false;
        if (doomedId === undefined && random.chance(0.3)) {
          doomedId = message.id;
          lost();
        }
        return message.id === doomedId;
      });
    stage.cluster.network.rules.add({ pick: { from: [name] }, selects, act: "lose" });
  }
}
