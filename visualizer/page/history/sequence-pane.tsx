/** A sequence diagram of the messages between nodes, in causal order, with one lane for each node. */
import { computed, signal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { groupOf } from "../../history/active-state.ts";
import { actorSequenceOf, outsideLane } from "../../application/actor-sequence.ts";
import { countSkipped, sequenceOf, type SequenceRow } from "../../cluster/sequence.ts";
import { actorNames } from "../application/names.ts";
import { fitLanes, type Lanes, sharedLane } from "../../cluster/lanes.ts";
import type { LineQuery, StreamEntry } from "../../history/stream.ts";
import { calm, cursor, isLive, look, nodes } from "../state/model.ts";
import { actors, chosenEnsemble, ensembles, isProgram, storeEnsembles, stores } from "../state/selection.ts";
import { steady } from "../widgets/memo.ts";
import { Paced } from "../state/pace.ts";
import { colourOf } from "../widgets/palette.ts";
import { FilterBox, logLines } from "./log-pane.tsx";
import { reads } from "../state/reads.ts";
import { flagParam, route, go } from "../state/route.ts";
import { emptyText, LeftOut, linesFor } from "./shown-lines.tsx";
import { storeNameOf } from "../state/shards.ts";
import { eventText, timeText, wayText } from "../widgets/text.ts";
import { Checkbox, Choice } from "../widgets/widgets.tsx";
import { Windowed } from "../widgets/windowed.tsx";

const rowHeight = 28;
/** On a phone, lanes are closer and times omit their milliseconds, so that three nodes fit side by side. */
const narrow = matchMedia("(max-width: 700px)");
const isNarrow = signal(narrow.matches);
narrow.addEventListener("change", () => (isNarrow.value = narrow.matches));
const laneWidth = computed(() => (isNarrow.value ? 94 : 170));
const leftMargin = computed(() => (isNarrow.value ? 58 : 84));
/** The approximate width of one letter of a label, in pixels. */
const letterWidth = 7.3;
/** A label keeps at least this many letters, even if it then overlaps the next lane. */
const minLetters = 26;
/** The room for the text beside the last lane's dots, in pixels. */
const rightMargin = 170;
/** The limit for entries while the diagram is live and has no filter, because each second orders them again. */
const maxLiveEntries = 300;
/** The number of rows that fit into a tall window. */
const screenful = 32;

const paneWidth = signal(Infinity);
const areHeartbeatsShown = flagParam("heartbeats");
const isEverythingShown = flagParam("all");

/** The name in the address, or else the first store. A keyspace stands for all of its shards. */
const owner = computed(() => route.value.group ?? storeNameOf(chosenEnsemble.value));
const owners = computed(() =>
  owner.value === storeNameOf(chosenEnsemble.value) ? storeEnsembles.value : [owner.value],
);

const members = steady(() =>
  actors.value
    .filter(({ machine, actor }) => machine === "peer" && owners.value.includes(groupOf(actor)))
    .map(({ node }) => node),
);

const query = steady((): LineQuery | null => {
  const { view, filter } = route.value;
  if (view !== "sequence" || isProgram.value) return null;
  return {
    filter,
    lists: areHeartbeatsShown.value ? "heartbeats" : "messages",
    owner: { name: owner.value, isKeyspace: !owners.value.includes(owner.value) },
    hasAllMachines: isEverythingShown.value,
  };
});
const lines = linesFor(query, () => reads(calm.value));

/** Returns the entries of the rows, for stepping through them. */
export function sequenceEntries(): readonly StreamEntry[] {
  return [...new Set(sequence.peek().rows.map(({ entry }) => entry))];
}

const sequence = computed(() => {
  if (isProgram.value)
    return { ...logLines.value, ...actorSequenceOf(logLines.value.entries, { event: eventText, outcome: wayText }) };
  const { entries, older, fates } = lines.value;
  // Under load all rows are replaced each second, so one screen of them is enough.
  const most = countSkipped(entries.slice(-maxLiveEntries)) > 0 ? screenful : maxLiveEntries;
  const from = isLive.value && route.value.filter === "" ? Math.max(0, entries.length - most) : 0;
  const { lanes, rows } = sequenceOf(entries.slice(from), fates);
  // The lanes of members keep their positions, even if they have no messages.
  const own = [...new Set([...members.value, ...lanes.filter((lane) => nodes.value.has(lane))])].sort();
  return {
    ...lines.value,
    older: entries[from - 1]?.serial ?? older,
    lanes: [...new Set([...own, ...lanes])],
    rows: rows.filter((row) => areHeartbeatsShown.value || !row.isHeartbeat),
  };
});

function placeLanes(names: readonly string[]): Lanes {
  if (isProgram.value) return { names, width: laneWidth.value };
  const own = names.filter((name) => nodes.value.has(name) || members.value.includes(name));
  const clients = names.filter((name) => !own.includes(name));
  return fitLanes(own, clients, paneWidth.value - leftMargin.value, laneWidth.value);
}

export function SequencePane() {
  const { rows, untold } = sequence.value;
  const lanes = placeLanes(sequence.value.lanes);
  const scroller = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => (paneWidth.value = entry?.contentRect.width ?? Infinity));
    if (scroller.current !== null) observer.observe(scroller.current);
    return () => observer.disconnect();
  }, []);
  const at = cursor.value;
  // While the diagram is live, each row on the screen reuses its elements. All rows change in the same frame,
  // because a mixture of old and new ones would show an order that never was.
  const end = useRef(0);
  if (at === null) end.current = rows.length;
  const width = leftMargin.value + Math.max(1, lanes.names.length) * lanes.width + rightMargin;
  return (
    <section class="pane sequence" aria-label="Sequence of messages">
      <h2>
        Sequence <span class="count">{rows.length}</span>
        {!isProgram.value && <Checkbox label="heartbeats" state={areHeartbeatsShown} />}
        {!isProgram.value && <Checkbox label="every machine" state={isEverythingShown} near />}
      </h2>
      {!isProgram.value && (
        <div class="buttons">
          <Choice
            label="Ensemble"
            names={[...new Set([...stores.value, ...ensembles.value])]}
            chosen={owner.value}
            choose={(name) => go({ group: name })}
          />
          <FilterBox />
        </div>
      )}
      {!isProgram.value && <LeftOut {...sequence.value} />}
      {untold > 0 && (
        <p
          class="gap"
          data-untold
        >{`${untold} more messages, of any ensemble, are not shown. Under load, a node reports only the first ones of each second.`}</p>
      )}
      <div class="sequence-scroll" ref={scroller} tabIndex={0} role="region" aria-label="Sequence, scrolls sideways">
        <div class="sequence-body" style={{ width: `${width}px` }}>
          <div class="lane-heads" aria-hidden="true">
            {lanes.names.map((lane, index) => (
              <span
                key={lane}
                style={{ left: `${leftMargin.value + index * lanes.width}px`, width: `${lanes.width}px` }}
              >
                <span
                  class={`badge ${isProgram.value ? "actor " : ""}${laneClass(lane)}`}
                  title={actorNames.value.fullName(lane)}
                >
                  {laneName(lane)}
                </span>
              </span>
            ))}
          </div>
          <Paced perFrame={1} isUrgent={at !== null}>
            <Windowed
              rows={rows}
              rowHeight={rowHeight}
              label="Messages, oldest first"
              empty={emptyText(
                sequence.value,
                route.value.filter === ""
                  ? `No message is recorded.${isProgram.value ? "" : " Write a key under Keys, or show the heartbeats."}`
                  : "No message matches. Shorten the filter.",
              )}
              follow={isLive.value}
              reveal={at === null ? -1 : rows.findIndex(({ entry }) => entry.serial >= at)}
              row={(row, index, top) => (
                <li key={index - end.current} class="seq-row" style={{ top: `${top}px` }}>
                  <Row row={row} lanes={lanes} width={width} isChosen={row.entry.serial === at} />
                </li>
              )}
            />
          </Paced>
        </div>
      </div>
    </section>
  );
}

function laneName(lane: string): string {
  if (isProgram.value) return actorNames.value.badgeOf(lane);
  if (lane === sharedLane) return "clients";
  return lane.length > 16 ? `${lane.slice(0, 6)}…${lane.slice(-4)}` : lane;
}

/** Clients have no colour of their own. */
function laneClass(lane: string): string {
  if (isProgram.value && lane !== outsideLane) return `c${colourOf(lane)}`;
  return nodes.value.has(lane) ? `c${colourOf(lane)}` : "client";
}

/** Shortens a label to the width. The row's title and the detail pane have the full text. */
function shortened(label: string, width: number): string {
  const letters = Math.max(minLetters, Math.floor(width / letterWidth));
  return label.length <= letters ? label : `${label.slice(0, letters - 1)}…`;
}

interface RowProps {
  readonly row: SequenceRow;
  readonly lanes: Lanes;
  readonly width: number;
  readonly isChosen: boolean;
}

function Row({ row, lanes, width, isChosen }: RowProps) {
  const { entry, from, to, kind, label, isUnseen } = row;
  const indexOf = (lane: string): number =>
    lanes.names.indexOf(lane === "" || lanes.names.includes(lane) ? lane : sharedLane);
  const xOf = (lane: string): number => leftMargin.value + (Math.max(0, indexOf(lane)) + 0.5) * lanes.width;
  const start = xOf(from);
  const end = xOf(to);
  const isArrow = kind === "message" && start !== end;
  const step = end > start ? 1 : -1;
  const middle = (start + end) / 2;
  const text = `${isArrow ? `${from} to ${to}: ` : `${from} `}${label}${isUnseen ? ", no step of the receiver is known" : ""}`;
  return (
    <button
      type="button"
      title={text}

      onClick={() => look(entry)}
      class={`row-button ${kind}${isUnseen ? " unseen" : ""}${isChosen ? " chosen" : ""}`}
      data-arrow={isArrow ? `${from}>${to}` : undefined}
      data-label={label}
      data-serial={entry.serial}
    >
      <span class="hidden">{text}</span>
      <svg width={width} height={rowHeight} aria-hidden="true">
        <path class="lane" d={lanes.names.map((lane) => `M${xOf(lane)} 0V${rowHeight}`).join("")} />
        <text class="seq-time" x="2" y="18">
          {timeText(entry.what === "record" ? entry.record.at : entry.time).slice(0, isNarrow.value ? 8 : 12)}
        </text>
        {isArrow ? (
          <>
            <path class="arrow" d={`M${start} 16L${end - step * 8} 22`} />
            {isUnseen ? (
              <text x={end - step * 14} y="25" class="lost" text-anchor="middle">
                ?
              </text>
            ) : (
              <path class="arrow-head" d={`M${end} 22.5l${-step * 10} -5.5v8Z`} />
            )}
            <text class="seq-label" x={middle} y="14" text-anchor="middle">
              {shortened(label, Math.abs(end - start))}
            </text>
          </>
        ) : (
          <>
            <circle class={`seq-dot ${laneClass(from)}`} cx={start} cy="14" r="5" />
            <text class="seq-label" x={start + 10} y="18">
              {shortened(label, width - start - 10)}
            </text>
          </>
        )}
      </svg>
    </button>
  );
}
