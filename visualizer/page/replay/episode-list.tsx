/** The recent episodes of a cluster, each as a button that replays it. */
import { computed, effect } from "@preact/signals";
import type { Episode } from "../../episodes/episode.ts";
import { lastKnown } from "../../history/known.ts";
import { chronicle, episodeOf } from "../state/chronicle.ts";
import { Doubt } from "../widgets/reply.tsx";
import { clockText } from "../widgets/text.ts";
import { isPlaying, play, position, replayed, transcribed } from "./replay.ts";

/** The episodes that are worth listing, newest first. */
export const episodes = computed(() => (lastKnown(chronicle.value)?.listed ?? []).flatMap((id) => episodeOf(id) ?? []));

// The last steps of an episode can arrive after its replay has begun. Those of a put are only ever appended, but others
// could move the scene at which somebody has paused.
effect(() => {
  const shown = transcribed.value;
  if (shown === null || shown.kind === "log") return;
  if (replayed.value !== null && !isPlaying.value && position.value > 0 && shown.kind !== "put") return;
  const newer = episodeOf(shown.id);
  if (newer !== undefined && newer.revision !== shown.revision) transcribed.value = newer;
});

export function EpisodeList() {
  const known = chronicle.value;
  const list = episodes.value;
  return (
    <section class="pane episodes" aria-label="Episodes">
      <h2>
        Episodes <span class="count">{list.length > 0 && "choose one to replay it"}</span>
      </h2>
      <Doubt about={known} />
      {list.length === 0 && known.kind === "current" && (
        <p class="empty">The next puts, elections, exchanges and joins appear here, to be replayed step by step.</p>
      )}
      {list.length > 0 && (
        <ol data-list>
          {list.map((episode) => (
            <Item key={episode.id} episode={episode} />
          ))}
        </ol>
      )}
      {lastKnown(known)?.isCut === true && <p class="hint">Older ones are left out. The log has their steps.</p>}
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
        aria-current={transcribed.value?.id === episode.id || undefined}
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
