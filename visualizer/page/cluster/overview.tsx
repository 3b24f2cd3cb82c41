/** The two cards of the cluster view: health, and the last change with its cause, as the server tells it. */
import { computed } from "@preact/signals";
import type { ComponentChildren } from "preact";
import type { Election } from "../../episodes/chronicle-view.ts";
import type { Episode } from "../../episodes/episode.ts";
import { HealthCard } from "./health-card.tsx";
import { chronicle, episodeOf } from "../state/chronicle.ts";
import { isCutOff, knowledge, lacks, nodeCondition } from "../state/model.ts";
import { go } from "../state/route.ts";
import { ensembles, leaders } from "../state/selection.ts";
import { steady } from "../widgets/memo.ts";
import { clockText } from "../widgets/text.ts";
import { play } from "../replay/replay.ts";
import { electionTitle } from "./why-pane.tsx";

const isLeaderless = (ensemble: string): boolean => knowledge.value.leadership(ensemble).kind === "none";

const leadersText = computed(() => {
  const leaderless = ensembles.value.find(isLeaderless);
  if (leaderless !== undefined) return `Nobody leads ${leaderless} now.`;
  const isLed = ensembles.value.length > 0 && ensembles.value.every((name) => leaders.value.has(name));
  return isLed ? "Every ensemble has a leader." : "";
});

/** What has become of the leadership that the last election has begun. */
const standing = steady(() => {
  const { ensemble = "", epoch = 0 } =
    (chronicle.value.kind === "current" && chronicle.value.value.last.election) || {};
  if (Number(leaders.value.get(ensemble)?.context["epoch"]) > epoch) return "replaced";
  return ensembles.value.includes(ensemble) && isLeaderless(ensemble) ? "lost" : "holds";
});

export function Overview() {
  return (
    <div class="glance">
      <HealthCard />
      <LastChange />
    </div>
  );
}

interface CardProps {
  readonly time?: number;
  readonly title?: string;
  readonly leader?: string;
  readonly children: ComponentChildren;
}

function Card({ time, title, leader, children }: CardProps) {
  return (
    <section class="pane card" aria-label="Last change" data-last-election={leader}>
      <h2>Last change {time !== undefined && <span class="count">{clockText(time)}</span>}</h2>
      {title !== undefined && (
        <p class="verdict" role="status">
          {title}
        </p>
      )}
      <p>{children}</p>
    </section>
  );
}

function LastChange() {
  if (isCutOff.value) return <Card>{`Not known without ${lacks.value}.`}</Card>;
  const known = chronicle.value;
  if (known.kind !== "current") return <Card>{known.why}</Card>;
  const { election, loss, episode: id } = known.value.last;
  // An ensemble without a leader outranks each episode that has ended.
  const episode = standing.value === "lost" ? undefined : episodeOf(id ?? loss?.episode);
  if (episode !== undefined) return <EpisodeCard episode={episode} />;
  if (loss === undefined) return <ElectionCard election={election} />;
  const condition = nodeCondition(loss.node);
  const cause = loss.isRemoved ? "It was removed. " : condition === "gone" ? "It was stopped, killed or cut off. " : "";
  return (
    <Card time={loss.time} title={`${loss.node} ${loss.isRemoved ? "left the cluster" : `is ${condition}`}`}>
      {cause + leadersText.value}
    </Card>
  );
}

function EpisodeCard({ episode }: { readonly episode: Episode }) {
  return (
    <Card time={episode.end.time} title={episode.title}>
      {`${episode.sentence} `}
      <button type="button" class="link" onClick={() => play(episode)}>
        Replay
      </button>
    </Card>
  );
}

function ElectionCard({ election }: { readonly election: Election | undefined }) {
  if (election === undefined || standing.value === "replaced")
    return <Card title="The last election is not known">No node that answers has told of it.</Card>;
  const { ensemble, leader, epoch, time, fault, account } = election;
  if (standing.value === "lost")
    return <Card title={`${ensemble} has lost its leader`}>{`${leader} led it in epoch ${epoch}.`}</Card>;
  return (
    <Card time={time} title={electionTitle(election)} leader={leader}>
      <strong>Why:</strong> {`${fault?.sentence ?? account} `}
      <button type="button" class="link" onClick={() => go({ view: "why", group: ensemble })}>
        All steps
      </button>
    </Card>
  );
}
