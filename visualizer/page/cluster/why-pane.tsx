/** Explains each change of leader step by step. Each step links to its moment. */
import { computed } from "@preact/signals";
import type { LeaderChange } from "#protocol/consensus/leader-change";
import { elections, type ElectionExplanation, explainElection } from "../../cluster/election-explanation.ts";
import { changeCause, changeTitle, leaderChanges } from "./leader-changes.ts";
import { Outage } from "./outage.tsx";
import { cursor, isLive, look, news, slowMaterial } from "../state/model.ts";
import { chosenEnsemble, ensembles, findTransition, leaders } from "../state/selection.ts";
import { reads } from "../state/reads.ts";
import { go } from "../state/route.ts";
import { clockText, durationText, timeText } from "../widgets/text.ts";
import { Choice } from "../widgets/widgets.tsx";

/** The maximum number of elections that are explained in full. */
const maxStories = 20;

/** Each explanation scans all entries, so heartbeats and messages do not recompute them. */
const stories = computed(() => {
  reads(news.value);
  const entries = isLive.value ? slowMaterial.peek() : slowMaterial.value;
  return elections(entries, chosenEnsemble.value)
    .slice(0, maxStories)
    .map((election) => explainElection(election, entries, findTransition));
});

export function WhyPane() {
  const observed = stories.value.map((story) => ({
    epoch: Number(story.election.record.context["epoch"]),
    story,
    change: undefined,
  }));
  const remembered = leaderChanges.value
    .filter(({ ensemble, epoch }) => ensemble === chosenEnsemble.value && !observed.some((one) => one.epoch === epoch))
    .map((change) => ({ epoch: change.epoch, story: undefined, change }));
  const found = [...observed, ...remembered].sort((a, b) => b.epoch - a.epoch);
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
      {found.length === 0 && <p class="empty">No node that answers remembers an election of this ensemble.</p>}
      {found.map(({ story, change }, index) =>
        story === undefined ? (
          <RememberedChange key={`epoch ${change.epoch}`} change={change} isOpen={index === 0} />
        ) : (
          <StoryOf key={story.election.serial} story={story} isOpen={index === 0} />
        ),
      )}
    </section>
  );
}

/** An election that the inspector did not observe has no steps, only the summary that the nodes keep. */
function RememberedChange({ change, isOpen }: { readonly change: LeaderChange; readonly isOpen: boolean }) {
  return (
    <details class="story" open={isOpen} data-remembered={change.leader}>
      <summary>{`${clockText(change.electedAtMs)} ${changeTitle(change)}, in epoch ${change.epoch}`}</summary>
      <p>{changeCause(change)}</p>
      <p class="hint">No page was open, so the single steps are not known.</p>
    </details>
  );
}

function StoryOf({ story, isOpen }: { readonly story: ElectionExplanation; readonly isOpen: boolean }) {
  return (
    <details class="story" open={isOpen} data-story={story.election.record.node}>
      <summary>{`${timeText(story.election.record.at)} ${story.title}, elected in ${durationText(story.durationMs)}`}</summary>
      <ol>
        {story.lines.map((line) => (
          <li key={`${line.part} ${line.entry.serial}`} class={line.part}>
            <button
              type="button"
              data-story-line={line.part}
              aria-pressed={line.entry.serial === cursor.value}
              onClick={() => look(line.entry)}
            >
              {line.text}
              {line.durationMs !== undefined && (
                <span class="hint" data-duration>{` (after ${durationText(line.durationMs)})`}</span>
              )}
            </button>
          </li>
        ))}
      </ol>
    </details>
  );
}
