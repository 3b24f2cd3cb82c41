/** The log pane shows the filtered entries as lines, newest first. */
import { reads } from "../state/reads.ts";
import { computed } from "@preact/signals";
import { rowsOf } from "../../cluster/sequence.ts";
import { filterFields } from "../../history/filter.ts";
import { groupOf, groupOfRecord, isMove, nameOf } from "../../history/active-state.ts";
import { annotationOf, childErrorOf, isIgnored } from "../../application/step-outcome.ts";
import { inOrderOfTime, isWrite } from "../../history/lines.ts";
import { type StreamEntry, type LineQuery, type LogEntry, simulatedCluster } from "../../history/stream.ts";
import { calm, charts, cursor, hello, look, missed, news, slow } from "../state/model.ts";
import { chart, chartGroup, chosenActor, isProgram } from "../state/selection.ts";
import { memo, steady } from "../widgets/memo.ts";
import { flagParam, go, route } from "../state/route.ts";
import { emptyText, LeftOut, linesFor } from "./shown-lines.tsx";
import { entryText, eventText, guardText, timeText, wayText } from "../widgets/text.ts";
import { Author, Checkbox } from "../widgets/widgets.tsx";
import { Windowed } from "../widgets/windowed.tsx";
import { countText } from "../../episodes/episode.ts";
import { play } from "../replay/replay.ts";
import { actorNames } from "../application/names.ts";

const rowHeight = 28;
const maxReplayed = 100;

const isEveryStepShown = flagParam("steps");

/** Beside a chart, the log shows only that chart's entries. In its own view it shows all of them. */
const query = steady((): LineQuery => ({
  filter: route.value.filter,
  lists: isProgram.value || isEveryStepShown.value ? "steps" : "moves",
  ...(!isProgram.value &&
    route.value.view !== "log" && { chart: { machine: chart.value?.name ?? "", group: chartGroup.value } }),
}));

// Heartbeats and messages add no line to the moves of one chart.
export const logLines = linesFor(query, () =>
  reads(query.value.lists === "steps" ? slow.value : news.value, query.value.chart ?? calm.value),
);
const isSearched = computed(() => logLines.value.isSearched);
const leftOut = steady(() => ({ older: logLines.value.older, lacksNewer: logLines.value.lacksNewer }));

const matching = computed<readonly StreamEntry[]>(() => {
  const { entries } = logLines.value;
  // The simulator skews its clocks on purpose.
  return isProgram.value || hello.value.cluster === simulatedCluster ? entries : inOrderOfTime(entries);
});

/** The previous result is kept, so that unchanged lines give the same array. */
let lastLines: readonly StreamEntry[] = [];
/** The listed entries, oldest first. */
export const listed = computed(() => {
  const next = matching.value;
  if (next.length !== lastLines.length || next.some((entry, at) => entry !== lastLines[at])) lastLines = next;
  return lastLines;
});

export function LogPane() {
  const entries = listed.value;
  const newestFirst = entries.toReversed();
  const at = cursor.value;
  return (
    <section class="pane log" aria-label="Log of transitions">
      <h2>
        Transitions <span class="count">{entries.length}</span>
        <ReplayButton />
        {!isProgram.value && <Checkbox label="steps inside states too" state={isEveryStepShown} />}
      </h2>
      <FilterBox />
      <LeftOut {...leftOut.value} />
      {missed.value > 0 && (
        <p class="gap" data-gap>
          {`${missed.value} records are not shown: they came faster than they can be read. Scrub to a moment to see those that the inspector kept.`}
        </p>
      )}
      <Windowed
        rows={newestFirst}
        rowHeight={rowHeight}
        label="Transitions, newest first"
        empty={emptyText(
          { isSearched: isSearched.value },
          route.value.filter === ""
            ? `No step is recorded. ${isProgram.value ? "Use the application, or send an event." : "The steps of this chart appear here."}`
            : "No line matches. Shorten the filter.",
        )}
        onKeyDown={takeKey}
        reveal={at === null ? -1 : newestFirst.findIndex(({ serial }) => serial === at)}
        row={(entry, _, top) => (
          <Row key={`${entry.serial}${entry.what}`} entry={entry} top={top} isChosen={entry.serial === at} />
        )}
      />
    </section>
  );
}

function choose(entry: StreamEntry): void {
  if (entry.what === "record") {
    const { actor, machine } = entry.record;
    if (isProgram.value) go({ node: nameOf(actor) }, true);
    else if (route.value.view === "log" && charts.value.some(({ name }) => name === machine))
      go({ machine, ...(groupOf(actor) !== "" && { group: groupOf(actor) }) }, true);
  }
  look(entry);
}

/** How many lines each key moves down. */
const keySteps = new Map(
  Object.entries({ ArrowDown: 1, ArrowUp: -1, PageDown: 10, PageUp: -10, End: Infinity, Home: -Infinity }),
);

/** The list holds the focus until the line that a key has chosen is rendered. */
let keeper: HTMLElement | null = null;

function takeKey(event: KeyboardEvent): void {
  const step = keySteps.get(event.key);
  if (step === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
  const rows = listed.peek().toReversed();
  const focused = (event.target as HTMLElement).closest<HTMLElement>("[data-log]")?.dataset["log"];
  const from = rows.findIndex(({ serial }) => serial === (focused === undefined ? cursor.peek() : Number(focused)));
  const next = rows[Math.max(0, Math.min(rows.length - 1, from + step))];
  event.preventDefault();
  if (next === undefined) return;
  const list = event.currentTarget as HTMLElement;
  if (next.serial === cursor.peek()) {
    list.querySelector<HTMLElement>(".chosen button")?.focus();
    return;
  }
  keeper = list;
  keeper.focus({ preventScroll: true });
  choose(next);
}

function takeFocus(button: HTMLElement | null): void {
  if (button === null || document.activeElement !== keeper) return;
  keeper = null;
  button.focus({ preventScroll: true });
}

/** Replays the listed steps of the chart beside the log: from the selected line on, or else the newest ones. */
function ReplayButton() {
  const { view } = route.value;
  if (view !== "chart" && !(isProgram.value && view !== "sequence")) return null;
  const own = listed.value.filter(
    (entry): entry is LogEntry =>
      entry.what === "record" &&
      entry.record.kind === "step" &&
      (!isProgram.value || entry.record.actor === chosenActor.value?.actor),
  );
  const from = own.findIndex(({ serial }) => serial === cursor.value);
  const steps = from === -1 ? own.slice(-maxReplayed) : own.slice(from, from + maxReplayed);
  const end = steps.at(-1);
  if (end === undefined) return null;
  const title = `${countText(steps.length, "step")} of ${isProgram.value ? actorNames.value.fullName(nameOf(end.record.actor)) : end.record.machine}`;
  const sentence = `${title}, up to ${timeText(end.record.at)}.`;
  return (
    <button type="button" class="link" onClick={() => play({ kind: "log", end, steps, title, sentence })}>
      {from === -1 ? "Replay" : "Replay from here"}
    </button>
  );
}

export function FilterBox() {
  const fields = isProgram.value ? ["actor", "machine", "event", "from", "to"] : filterFields;
  return (
    <input
      type="search"
      class="filter"
      aria-label={`Filter: words like ${fields.map((name) => `${name}:`).join(" ")}`}
      placeholder={
        isProgram.value ? "Filter: actor:cart event:submit to:done" : "Filter: event:commit to:probe node:n1"
      }
      title={`Words that all must hold: ${fields.map((name) => `${name}:…`).join(" ")}, or any text; -word excludes.`}
      value={route.value.filter}
      onInput={(event) => go({ filter: event.currentTarget.value }, true)}
    />
  );
}

function Row({
  entry,
  top,
  isChosen,
}: {
  readonly entry: StreamEntry;
  readonly top: number;
  readonly isChosen: boolean;
}) {
  const style = { top: `${top}px` };
  const ref = isChosen ? takeFocus : null;
  const chosen = isChosen ? " chosen" : entry.serial > (cursor.value ?? Infinity) ? " later" : "";
  if (entry.what !== "record") {
    return (
      <li class={`row note ${entry.what}${chosen}`} data-note={entry.what} style={style}>
        <button type="button" class="row-button" ref={ref} onClick={() => choose(entry)}>
          <time>{timeText(entry.time)}</time>
          <span class="whole">{entryText(entry)}</span>
        </button>
      </li>
    );
  }
  const { record } = entry;
  return (
    <li
      class={`row${isMove(record) || isWrite(entry) || isProgram.value ? "" : " quiet"}${outcomeClass(record)}${chosen}`}
      data-log={entry.serial}
      style={style}
    >
      <button type="button" class="row-button" aria-pressed={isChosen} ref={ref} onClick={() => choose(entry)}>
        <Step entry={entry} />
      </button>
    </li>
  );
}

function outcomeClass(record: LogEntry["record"]): string {
  if (!isProgram.value) return "";
  const hasFailed = annotationOf(record, "@status") === "error" || childErrorOf(record) !== undefined;
  return hasFailed ? " failed" : isIgnored(record) ? " quiet ignored" : "";
}

const Step = memo(({ entry }: { readonly entry: LogEntry }) => {
  const { record } = entry;
  const event = eventText(entry);
  const guard = guardText(entry);
  return (
    <>
      <time>{timeText(record.at)}</time>
      <Author record={record} />
      <span class="way" title={`${wayText(entry)}\n${record.before.join(", ")} → ${record.after.join(", ")}`}>
        {route.value.view === "log" && <span class="hint">{`${groupOfRecord(record)} `}</span>}
        {route.value.view === "log" && record.machine !== "peer" && !isWrite(entry) ? `${record.machine}: ` : ""}
        {isWrite(entry) ? rowsOf(entry)[0]?.label : wayText(entry)}
      </span>
      <span
        class="cause"
        title={`${event}${guard}${record.effects.length > 0 ? `\n${record.effects.join(", ")}` : ""}`}
      >
        {event}
        <span class="guard">{guard}</span>
      </span>
    </>
  );
});
