/** Why the leader changed, told step by step; each step is a link to its moment. */
import { computed } from "@preact/signals";
import { elections, type ElectionExplanation, explainElection } from "../election-explanation.ts";
import { cursor, isLive, look, news, slowMaterial } from "./model.ts";
import { ensembles, findTransition, group } from "./selection.ts";
import { reads } from "./reads.ts";
import { go, route } from "./route.ts";
import { timeText } from "./text.ts";
import { Choice } from "./widgets.tsx";

/** Elections told in full. */
const maxStories = 20;

const owner = computed(() => route.value.group ?? group.value);

/** Each reads all entries, so heartbeats and messages do not renew them. */
const stories = computed(() => {
  reads(news.value);
  const entries = isLive.value ? slowMaterial.peek() : slowMaterial.value;
  return elections(entries, owner.value)
    .slice(0, maxStories)
    .map((election) => explainElection(election, entries, findTransition));
});

export function WhyPane() {
  const found = stories.value;
  return (
    <section class="pane why" aria-label="Why the leader changed">
      <div class="buttons">
        <h2>Why did the leader change?</h2>
        <Choice label="Ensemble" names={ensembles.value} chosen={owner.value} choose={(name) => go({ group: name })} />
      </div>
      {found.length === 0 && (
        <p class="empty">No leader was elected since the inspector began to watch. Stop one under Controls.</p>
      )}
      {found.map((story, index) => (
        <StoryOf key={story.election.serial} story={story} isOpen={index === 0} />
      ))}
    </section>
  );
}

function StoryOf({ story, isOpen }: { readonly story: ElectionExplanation; readonly isOpen: boolean }) {
  return (
    <details class="story" open={isOpen} data-story={story.election.record.node}>
      <summary>{`${timeText(story.election.record.at)} ${story.title}`}</summary>
      <ol>
        {story.lines.map((line) => (
          <li key={line.entry.serial} class={line.part}>
            <button
              type="button"
              data-story-line={line.part}
              aria-pressed={line.entry.serial === cursor.value}
              onClick={() => look(line.entry)}
            >
              {line.text}
            </button>
          </li>
        ))}
      </ol>
    </details>
  );
}
