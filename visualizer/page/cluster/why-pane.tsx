/** Explains each change of leader step by step. Each step links to its moment. */
import { explainElection } from "../../cluster/election-explanation.ts";
import type { Election } from "../../episodes/chronicle-view.ts";
import { lastKnown } from "../../history/known.ts";
import { Outage } from "./outage.tsx";
import { chronicle, episodeOf } from "../state/chronicle.ts";
import { cursor, isLive, lookAt } from "../state/model.ts";
import { chosenEnsemble, ensembles, findTransition, leaders } from "../state/selection.ts";
import { go } from "../state/route.ts";
import { Doubt } from "../widgets/reply.tsx";
import { clockText, durationText } from "../widgets/text.ts";
import { Choice } from "../widgets/widgets.tsx";

export function electionTitle({ leader, ensemble, previous }: Election): string {
  return previous === "" || previous === leader
    ? `${leader} was elected to lead ${ensemble}`
    : `${leader} took over ${ensemble} from ${previous}`;
}

export function WhyPane() {
  const known = chronicle.value;
  const elections = lastKnown(known)?.elections ?? [];
  const oldest = elections.at(-1)?.epoch;
  return (
    <section class="pane why" aria-label="Why the leader changed">
      <div class="buttons">
        <h2>Why did the leader change?</h2>
        <Choice
          label="Ensemble"
          names={ensembles.value}
          chosen={chosenEnsemble.value}
          choose={(name) => go({ group: name })}
        />
      </div>
      {isLive.value && !leaders.value.has(chosenEnsemble.value) && <Outage ensemble={chosenEnsemble.value} />}
      <Doubt about={known} />
      {elections.map((election, index) => (
        <Story key={election.epoch} election={election} isOpen={index === 0} />
      ))}
      {known.kind === "current" && oldest !== 1 && (
        <p class="empty">
          {oldest === undefined ? "No election of this ensemble is known." : "No earlier election is known."}
        </p>
      )}
    </section>
  );
}

function Story({ election, isOpen }: { readonly election: Election; readonly isOpen: boolean }) {
  const { leader, time, epoch } = election;
  const lines = explainElection(election, episodeOf(election.episode), findTransition);
  return (
    <details class="story" open={isOpen} data-story={leader}>
      <summary>{`${clockText(time)} ${electionTitle(election)}, in epoch ${epoch}`}</summary>
      <ol>
        {lines.map(({ serial, part, text, durationMs }) => (
          <li key={serial ?? text} class={part}>
            {serial === undefined ? (
              <p>{text}</p>
            ) : (
              <button
                type="button"
                data-story-line={part}
                aria-pressed={serial === cursor.value}
                onClick={() => lookAt(serial)}
              >
                {text}
                {durationMs !== undefined && (
                  <span class="hint" data-duration>{` (after ${durationText(durationMs)})`}</span>
                )}
              </button>
            )}
          </li>
        ))}
      </ol>
    </details>
  );
}
