/** The two cards of the cluster view: health, and the last change with its cause. */
import { computed, untracked } from "@preact/signals";
import { groupOf, isElection } from "../../history/active-state.ts";
import { explainElection } from "../../cluster/election-explanation.ts";
import { entryOf } from "../../history/world.ts";
import { HealthCard } from "./health-card.tsx";
import { changeCause, changeTitle, leaderChanges } from "./leader-changes.ts";
import { steady } from "../widgets/memo.ts";
import {
  cursor,
  isCutOff,
  knowledge,
  lacks,
  marks,
  moves,
  nodeCondition,
  nodes,
  slowMaterial,
} from "../state/model.ts";
import { reads } from "../state/reads.ts";
import { go } from "../state/route.ts";
import { ensembles, findTransition, group, leaders } from "../state/selection.ts";
import { clockText } from "../widgets/text.ts";
import { sameCauseMs } from "../../episodes/find-episodes.ts";
import { listedEpisodes } from "../replay/episode-list.tsx";
import { play } from "../replay/replay.ts";

const isLeaderless = (ensemble: string): boolean => knowledge.value.leadership(ensemble).kind === "none";

const leadersText = computed(() => {
  const leaderless = ensembles.value.find(isLeaderless);
  if (leaderless !== undefined) return `Nobody leads ${leaderless} now.`;
  const isLed = ensembles.value.length > 0 && ensembles.value.every((name) => leaders.value.has(name));
  return isLed ? "Every ensemble has a leader." : "";
});

export function Overview() {
  return (
    <div class="glance">
      <HealthCard />
      {isCutOff.value ? <Unknown /> : <LastChange />}
    </div>
  );
}

function Unknown() {
  return (
    <section class="pane card" aria-label="Last change">
      <h2>Last change</h2>
      <p>{`Not known without ${lacks.value}.`}</p>
    </section>
  );
}

/** The newest election. Among elections within `sameCauseMs`, that of the displayed ensemble is preferred. */
const election = computed(() => {
  const all = moves.value.filter(({ serial, record }) => serial <= (cursor.value ?? Infinity) && isElection(record));
  const since = (all.at(-1)?.time ?? 0) - sameCauseMs;
  return all.findLast(({ time, record }) => time > since && groupOf(record.actor) === group.value) ?? all.at(-1);
});

/** Explaining an election scans all entries, so it is recomputed only when a leader or a node changes. */
const explanation = computed(() => {
  reads(slowNodes.value);
  const entry = election.value;
  return entry === undefined ? null : untracked(() => explainElection(entry, slowMaterial.value, findTransition));
});

/** The nodes, sampled only when `moves` or the cursor changes, so that they match `slowMaterial`. */
const slowNodes = computed(() => {
  reads(moves.value, cursor.value);
  return nodes.peek();
});

/** The last node that went down after the newest election, unless the explanation of that election already names it. */
const lostNode = steady(() => {
  const since = explanation.value?.election.serial ?? 0;
  const entries = marks.value
    .filter(({ serial }) => serial > since && serial <= (cursor.value ?? Infinity))
    .flatMap(entryOf);
  const gone = entries.findLast(
    (entry) =>
      entry.what === "node" && entry.node.state === "gone" && nodes.value.get(entry.node.node)?.state === "gone",
  );
  if (gone?.what !== "node" || explanation.value?.lines.some(({ entry }) => entry.serial === gone.serial) === true)
    return null;
  return { node: gone.node.node, time: gone.time, condition: nodeCondition(gone.node.node) };
});

interface ShownChange {
  readonly ensemble: string;
  readonly leader: string;
  readonly previous: string;
  readonly epoch: number;
  readonly time: number;
  readonly why: string;
}

/** The newest change, whether the inspector observed it or the nodes remember it. One that a later epoch has replaced is never shown. */
const lastChange = steady<ShownChange | null>(() => {
  const candidates = leaderChanges.value.map((change): ShownChange => ({
    ...change,
    time: change.electedAtMs,
    why: changeCause(change),
  }));
  if (explanation.value !== null) {
    const { old, lines, group: ensemble, election } = explanation.value;
    const { node: leader, at: time, context } = election.record;
    const why = lines[0]?.text ?? "";
    candidates.unshift({ ensemble, leader, previous: old, epoch: Number(context["epoch"]), time, why });
  }
  const current = candidates.filter(({ ensemble, epoch }) => {
    const epochs = [
      leaders.value.get(ensemble)?.context["epoch"],
      ...candidates.map((other) => other.ensemble === ensemble && other.epoch),
    ];
    return !epochs.some((other) => Number(other) > epoch);
  });
  const recent = current.filter(({ time }) => current.every((other) => other.time - time < sameCauseMs));
  return recent.find(({ ensemble }) => ensemble === group.value) ?? recent[0] ?? null;
});

/** Whether the ensemble of this election has no leader any more. That outranks each episode that has ended. */
function isLeaderLost(change: ShownChange | null): boolean {
  return change !== null && isLeaderless(change.ensemble) && ensembles.value.includes(change.ensemble);
}

function LastChange() {
  const change = lastChange.value;
  const lost = lostNode.value;
  // A request changes nothing in the cluster, and a busy ring would hide every other episode.
  const episode = listedEpisodes.value.find(
    ({ kind, end }) => kind !== "request" && kind !== "put" && end.serial <= (cursor.value ?? Infinity),
  );
  const hasLeft = episode?.kind === "leave" && episode.end.record.node === lost?.node;
  if (
    episode !== undefined &&
    episode.kind !== "election" &&
    !isLeaderLost(change) &&
    episode.end.record.at > (change?.time ?? 0) &&
    (hasLeft || episode.end.time > (lost?.time ?? 0))
  )
    return (
      <section class="pane card" aria-label="Last change">
        <h2>
          Last change <span class="count">{clockText(episode.end.time)}</span>
        </h2>
        <p class="verdict" role="status">
          {episode.title}
        </p>
        <p>
          {`${episode.sentence} `}
          <button type="button" class="link" onClick={() => play(episode)}>
            Replay
          </button>
        </p>
      </section>
    );
  // A node that went down while no page was open is marked as gone only when the next page opens, after the election that it caused.
  if (
    lost !== null &&
    !(
      change?.previous === lost.node &&
      change.leader !== lost.node &&
      change.time !== explanation.value?.election.record.at
    )
  )
    return (
      <section class="pane card" aria-label="Last change">
        <h2>
          Last change <span class="count">{clockText(lost.time)}</span>
        </h2>
        <p class="verdict" role="status">{`${lost.node} is ${lost.condition}`}</p>
        <p>{`${lost.condition === "gone" ? "It was stopped, killed or cut off. " : ""}${leadersText.value}`}</p>
      </section>
    );
  return <LastElection change={change} />;
}

function LastElection({ change }: { readonly change: ShownChange | null }) {
  if (change !== null && isLeaderLost(change))
    return (
      <section class="pane card" aria-label="Last change">
        <h2>Last change</h2>
        <p class="verdict" role="status">{`${change.ensemble} has lost its leader`}</p>
        <p>{`${change.leader} led it in epoch ${change.epoch}.`}</p>
      </section>
    );
  if (change === null)
    return (
      <section class="pane card" aria-label="Last change">
        <h2>Last change</h2>
        <p class="verdict">The last election is not known</p>
        <p>
          To see one, stop a leader under{" "}
          <button type="button" class="link" onClick={() => go({ view: "controls" })}>
            Controls
          </button>
          .
        </p>
      </section>
    );
  // The first election is no change of leader, and the picture already names its winner.
  const isFirst = change.previous === "";
  return (
    <section class="pane card" aria-label="Last change" data-last-election={change.leader}>
      <h2>
        Last change <span class="count">{clockText(change.time)}</span>
      </h2>
      <p class="verdict" role="status">
        {isFirst ? `${change.ensemble} has elected a leader` : changeTitle(change)}
      </p>
      <p>
        <strong>Why:</strong> {`${isFirst ? "It had none." : change.why} `}
        <button type="button" class="link" onClick={() => go({ view: "why", group: change.ensemble })}>
          All steps
        </button>
      </p>
    </section>
  );
}
