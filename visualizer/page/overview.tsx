/** The three cards of the cluster view: health, the leader of each ensemble, and the last change with its cause. */
import { computed, untracked } from "@preact/signals";
import { grouped } from "../chart/boxes.ts";
import { groupOf, isElection, viewsOf } from "../active-state.ts";
import { explainElection } from "../election-explanation.ts";
import { entryOf } from "../world.ts";
import { steady } from "./memo.ts";
import { cursor, marks, moves, nodes, slowMaterial } from "./model.ts";
import { reads } from "./reads.ts";
import { go } from "./route.ts";
import { actors, ensembles, findTransition, group, leaders } from "./selection.ts";
import { cell, timeText } from "./text.ts";
import { Badge } from "./widgets.tsx";

const maxNamed = 3;
/** Elections within this interval usually share one cause, such as a killed node. */
const sameCauseMs = 5000;

const ensembleStatus = steady(() => {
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

export function Overview() {
  return (
    <div class="glance">
      <Health />
      <Leaders />
      <LastChange />
    </div>
  );
}

function formatNames(names: readonly string[]): string {
  return `${names.slice(0, maxNamed).join(", ")}${names.length > maxNamed ? ` and ${names.length - maxNamed} more` : ""}`;
}

function healthOf(): readonly [health: string, verdict: string, reason: string] {
  // A member that went down before the page opened has sent no trace, so only the membership views name it.
  const members = ensembleStatus.value.flatMap(({ views }) => views.flat().map((peer) => peer.split("#", 1)[0] ?? ""));
  const all = [...new Set([...nodes.value.keys(), ...members])].sort();
  const silent = all.filter((node) => nodes.value.get(node)?.state !== "live");
  const idle = ensembleStatus.value.filter(({ leader }) => leader === "").map(({ ensemble }) => ensemble);
  const count = `${all.length - silent.length} of ${all.length} nodes answer.`;
  if (silent.length === all.length) return ["bad", "No node answers", "Start nodes with quorate up."];
  if (ensembleStatus.value.length === 0) return ["weak", "No ensemble yet", `${count} Run quorate cluster enable.`];
  if (idle.length > 0) return ["bad", `No leader for ${formatNames(idle)}`, `${count} Reads and writes there wait.`];
  if (silent.length > 0)
    return ["weak", `Working without ${formatNames(silent)}`, `${count} Every ensemble has a leader.`];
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
  const more = ensembleStatus.value.length - maxNamed;
  return (
    <section class="pane card" aria-label="Leaders">
      <h2>Leaders {more > 0 && <span class="count">{`${more} more in the table`}</span>}</h2>
      {ensembleStatus.value.length === 0 && <p class="empty">Leaders appear here when an ensemble runs.</p>}
      {ensembleStatus.value.slice(0, maxNamed).map(({ ensemble, leader, epoch }) => (
        <p key={ensemble} class="leads cut" data-leader={leader}>
          {leader === "" ? "Nobody" : <Badge name={leader} />} leads <strong>{ensemble}</strong>{" "}
          {leader !== "" && <span class="hint">{`in epoch ${epoch}`}</span>}
        </p>
      ))}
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
  return { node: gone.node.node, time: gone.time };
});

function LastChange() {
  if (lostNode.value !== null)
    return (
      <section class="pane card" aria-label="Last change">
        <h2>
          Last change <span class="count">{timeText(lostNode.value.time).slice(0, 8)}</span>
        </h2>
        <p class="verdict" role="status">{`${lostNode.value.node} is gone`}</p>
        <p>It was stopped, killed or cut off. No leader has been elected since.</p>
      </section>
    );
  if (explanation.value === null)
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
  } = explanation.value;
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
