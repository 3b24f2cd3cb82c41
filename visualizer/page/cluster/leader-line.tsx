/** The sentence above the picture that says who leads the chosen ensemble. */
import { knowledge } from "../state/model.ts";
import { chosenEnsemble, ensembles } from "../state/selection.ts";
import { steady } from "../widgets/memo.ts";
import { cell } from "../widgets/text.ts";
import { Term } from "../widgets/tooltip.tsx";
import { Badge } from "../widgets/widgets.tsx";

const leadership = steady(() => {
  const known = knowledge.value.leadership(chosenEnsemble.value);
  const peer = known.kind === "led" ? known.peer : undefined;
  return { leader: peer?.node ?? "", epoch: cell(peer?.context["epoch"]), why: known.kind === "unknown" && known.why };
});

export function LeaderLine() {
  const { leader, epoch, why } = leadership.value;
  if (why) return <p class="hint">{`The leader is not known ${why}.`}</p>;
  if (ensembles.value.length === 0) return null;
  return (
    <p class="leader-line cut" data-leader={leader}>
      {leader === "" ? "Nobody" : <Badge name={leader} />} leads <strong>{chosenEnsemble.value}</strong>{" "}
      {leader !== "" && (
        <span class="hint">
          in <Term name="epoch" /> {epoch}
        </span>
      )}
    </p>
  );
}
