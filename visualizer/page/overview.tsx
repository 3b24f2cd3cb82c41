/** The three answers of the first page: whether the cluster is healthy, who leads what, and what happened last and why. */
import { computed, untracked } from "@preact/signals";
import { grouped } from "../chart/boxes.ts";
import { groupOf, isElection, viewsOf } from "../active-state.ts";
import { storyOf } from "../election-explanation.ts";
import { entryOf } from "../world.ts";
import { steady } from "./memo.ts";
import { cursor, marks, moves, nodes, slowMaterial } from "./model.ts";
import { reads } from "./reads.ts";
import { go } from "./route.ts";
import { actors, ensembles, findTransition, group, leaders } from "./selection.ts";
import { cell, timeText } from "./text.ts";
import { Badge } from "./widgets.tsx";

const maxNamed = 3;
/** Elections so close together mostly have one cause. */
const togetherMs = 5000;

const standings = steady(() => {
  const peers = grouped(
    actors.value.filter(({ machine }) => machine === "peer"),
    ({ actor }) => groupOf(actor),
  );
  return ensembles.value.map((ensemble) => {
    const leader = leaders.value.get(ensemble);
    const views = viewsOf(peers.get(ensemble)?.map(({ context }) => context) ?? []);
    return { ensemble, leader: leader?.node ?? "", epoch: cell(leader?.context["epoch"]), views };
  });
});

export function Glance() {
  return (
    <div class="glance">
      <Health />
      <Leaders />
      <LastChange />
    </div>
  );
}

function some(names: readonly string[]): string {
  return `${names.slice(0, maxNamed).join(", ")}${names.length > maxNamed ? ` and ${names.length - maxNamed} more` : ""}`;
}

function healthOf(): readonly [health: string, verdict: string, reason: string] {
  // A member that was down before the page opened has never been heard.
  const members = standings.value.flatMap(({ views }) => views.flat().map((peer) => peer.split("#", 1)[0] ?? ""));
  const all = [...new Set([...nodes.value.keys(), ...members])].sort();
  const silent = all.filter((node) => nodes.value.get(node)?.state !== "live");
  const idle = standings.value.filter(({ leader }) => leader === "").map(({ ensemble }) => ensemble);
  const count = `${all.length - silent.length} of ${all.length} nodes answer.`;
  if (silent.length === all.length) return ["bad", "No node answers", "Start nodes with quorate up."];
  if (standings.value.length === 0) return ["weak", "No ensemble yet", `${count} Run quorate cluster enable.`];
  if (idle.length > 0) return ["bad", `No leader for ${some(idle)}`, `${count} Reads and writes there wait.`];
  if (silent.length > 0) return ["weak", `Working without ${some(silent)}`, `${count} Every ensemble has a leader.`];
  return ["good", "Healthy", `${count} Every ensemble has a leader.`];
}

function Health() {
  const [health, verdict, reason] = healthOf();
  return (
    <section class={`pane card ${health}`} aria-label="Health" data-health={health}>
      <h2>Health</h2>
      <p class="verdict" role="status">
        <span class="lamp" aria-hidden="true" />
        {verdict}
      </p>
      <p>{reason}</p>
    </section>
  );
}

function Leaders() {
  const more = standings.value.length - maxNamed;
  return (
    <section class="pane card" aria-label="Leaders">
      <h2>Leaders {more > 0 && <span class="count">{`${more} more in the table`}</span>}</h2>
      {standings.value.length === 0 && <p class="empty">Leaders appear here when an ensemble runs.</p>}
      {standings.value.slice(0, maxNamed).map(({ ensemble, leader, epoch }) => (
        <p key={ensemble} class="leads cut" data-leader={leader}>
          {leader === "" ? "Nobody" : <Badge name={leader} />} leads <strong>{ensemble}</strong>{" "}
          {leader !== "" && <span class="hint">{`in epoch ${epoch}`}</span>}
        </p>
      ))}
    </section>
  );
}

/** The newest; of several at once, that of the ensemble whose chart is shown. */
const election = computed(() => {
  const all = moves.value.filter(({ serial, record }) => serial <= (cursor.value ?? Infinity) && isElection(record));
  const since = (all.at(-1)?.time ?? 0) - togetherMs;
  return all.findLast(({ time, record }) => time > since && groupOf(record.actor) === group.value) ?? all.at(-1);
});

/** Reads all entries, so it is told anew only when a leader or a node has changed. */
const story = computed(() => {
  reads(slowNodes.value);
  const entry = election.value;
  return entry === undefined ? null : untracked(() => storyOf(entry, slowMaterial.value, findTransition));
});

/** As `slowMaterial` knows them. */
const slowNodes = computed(() => {
  reads(moves.value, cursor.value);
  return nodes.peek();
});

/** A node that went after the last election, and is no part of its story. */
const loss = steady(() => {
  const since = story.value?.election.serial ?? 0;
  const entries = marks.value
    .filter(({ serial }) => serial > since && serial <= (cursor.value ?? Infinity))
    .flatMap(entryOf);
  const gone = entries.findLast(
    (entry) =>
      entry.what === "node" && entry.node.state === "gone" && nodes.value.get(entry.node.node)?.state === "gone",
  );
  if (gone?.what !== "node" || story.value?.lines.some(({ entry }) => entry.serial === gone.serial) === true)
    return null;
  return { node: gone.node.node, time: gone.time };
});

function LastChange() {
  if (loss.value !== null)
    return (
      <section class="pane card" aria-label="Last change">
        <h2>
          Last change <span class="count">{timeText(loss.value.time).slice(0, 8)}</span>
        </h2>
        <p class="verdict" role="status">{`${loss.value.node} is gone`}</p>
        <p>It was stopped, killed or cut off. No leader has been elected since.</p>
      </section>
    );
  if (story.value === null)
    return (
      <section class="pane card" aria-label="Last change">
        <h2>Last change</h2>
        <p class="verdict">No election seen yet</p>
        <p>
          To see one, stop a leader under{" "}
          <button type="button" class="link" onClick={() => go({ view: "controls" })}>
            Controls
          </button>
          .
        </p>
      </section>
    );
  const {
    old,
    lines,
    group: ensemble,
    election: { record },
  } = story.value;
  const cause = lines[0]?.text ?? "";
  const isHandedOver = old !== "" && old !== record.node;
  return (
    <section class="pane card" aria-label="Last change" data-last-election={record.node}>
      <h2>
        Last change <span class="count">{timeText(record.at).slice(0, 8)}</span>
      </h2>
      <p class="verdict" role="status">
        {isHandedOver
          ? `${record.node} took over ${ensemble} from ${old}`
          : `${record.node} was elected to lead ${ensemble}`}
      </p>
      <p>
        <strong>Why:</strong> {`${cause} Then a majority elected ${record.node}. `}
        <button type="button" class="link" onClick={() => go({ view: "why", group: ensemble })}>
          All steps
        </button>
      </p>
    </section>
  );
}
