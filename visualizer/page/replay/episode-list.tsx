/** The recent episodes of a cluster, each as a button that replays it. */
import { computed, effect } from "@preact/signals";
import type { Episode } from "../../episodes/episode.ts";
import { findEpisodes, worthListing } from "../../episodes/find-episodes.ts";
import { marks, moves } from "../state/model.ts";
import { reads } from "../state/reads.ts";
import { chosenEnsemble } from "../state/selection.ts";
import { clockText } from "../widgets/text.ts";
import { isPlaying, play, position, replayed, transcribed } from "./replay.ts";
import { members } from "../state/members.ts";

/** The marks are renewed once a second, so episodes are searched at most that often, and only after new milestones. */
const calmMoves = computed(() => {
  reads(marks.value);
  return moves.peek();
});

export const episodes = computed(() =>
  findEpisodes(calmMoves.value, marks.peek(), (ensemble) => members.peek().get(ensemble) ?? []),
);
export const listedEpisodes = computed(() => worthListing(episodes.value, chosenEnsemble.value));

// The last steps of an episode can arrive after its replay has begun. Those of a put are only ever appended, but others
// could move the scene at which somebody has paused.
effect(() => {
  const shown = transcribed.value;
  if (shown === null || shown.kind === "log") return;
  if (replayed.value !== null && !isPlaying.value && position.value > 0 && shown.kind !== "put") return;
  const newer = episodes.value.find(
    ({ kind, end, steps }) =>
      kind === shown.kind && (end.serial === shown.end.serial || (steps.length > 0 && steps[0] === shown.steps[0])),
  );
  if (newer !== undefined && newer.steps.length > shown.steps.length) transcribed.value = newer;
});

export function EpisodeList() {
  const list = listedEpisodes.value;
  return (
    <section class="pane episodes" aria-label="Episodes">
      <h2>
        Episodes <span class="count">{list.length > 0 && "choose one to replay it"}</span>
      </h2>
      {list.length === 0 ? (
        <p class="empty">None yet. Puts, elections, exchanges and joins appear here, to be replayed step by step.</p>
      ) : (
        <ol data-list>
          {list.map((episode) => (
            <Item key={`${episode.kind} ${episode.end.serial}`} episode={episode} />
          ))}
        </ol>
      )}
    </section>
  );
}

function Item({ episode }: { readonly episode: Episode }) {
  const { kind, end, sentence } = episode;
  return (
    <li>
      <button
        type="button"
        data-episode={kind}
        aria-current={transcribed.value?.end.serial === end.serial || undefined}
        onClick={() => play(episode)}
      >
        <span class="play-sign" role="img" aria-label="Play" />
        <span class="grow">{sentence}</span>
        <span class="hint">
          {clockText(end.time).slice(-8)}
          <br />
          {kind === "put" ? (episode.put?.op ?? kind) : end.record.machine}
        </span>
      </button>
    </li>
  );
}
