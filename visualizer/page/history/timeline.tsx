/** The timeline selects the shown moment, which is live or in the past. It has a scrubber, step buttons and marks. */
import { reads } from "../state/reads.ts";
import { computed } from "@preact/signals";
import type { TimelineMark } from "../../history/stream.ts";
import {
  cursor,
  first,
  hello,
  isHere,
  isLive,
  lastSerial,
  look,
  lookAt,
  lookNow,
  marks,
  pastProblem,
  selected,
  shownTime,
  calm,
  tailEntries,
} from "../state/model.ts";
import { listed } from "./log-pane.tsx";
import { sequenceEntries } from "./sequence-pane.tsx";
import { route } from "../state/route.ts";
import { timeText } from "../widgets/text.ts";

/** The maximum number of marks, beyond which they would overlap. */
const maxShown = 160;

const bounds = computed(() => {
  reads(calm.value);
  const times = {
    fromTime: first.value.time || (tailEntries()[0]?.time ?? 0),
    toTime: tailEntries().at(-1)?.time ?? 0,
  };
  return { from: first.value.serial, to: Math.max(lastSerial.peek(), first.value.serial + 1), ...times };
});

/** The displayed marks. If there are too many, the most important ones are kept. */
const shownMarks = computed(() => {
  const rank = { violation: 0, command: 1, leader: 2, node: 3, gap: 4, faults: 5 } as const;
  const own = marks.value.filter(({ serial, kind }) => serial >= bounds.value.from && kind !== "faults");
  if (own.length <= maxShown) return own;
  return own.toSorted((a, b) => rank[a.kind] - rank[b.kind] || b.serial - a.serial).slice(0, maxShown);
});

export function Timeline() {
  const { from, to } = bounds.value;
  const at = cursor.value ?? to;
  const violations = marks.value.filter(({ kind }) => kind === "violation");
  const share = (serial: number): string => `${(100 * (serial - from)) / (to - from)}%`;
  const isRecording = hello.value.mode === "recording";
  return (
    <section class="timeline" aria-label="Timeline">
      <div class="timeline-buttons">
        <button
          type="button"
          onClick={() => (isLive.value ? lookAt(lastSerial.peek()) : lookNow())}
          data-live={String(isLive.value)}
        >
          {isLive.value ? "Pause" : isRecording ? "To the end" : "Live"}
        </button>
        <button type="button" aria-label="Step back" data-repeats onClick={() => stepBy(-1)}>
          ◂
        </button>
        <button type="button" aria-label="Step forward" data-repeats onClick={() => stepBy(1)}>
          ▸
        </button>
        <span class="moment" role="status" data-moment={cursor.value ?? "live"}>
          {isLive.value ? (isRecording ? "end" : "now") : timeText(shownTime.value)}
          {!isHere.value && pastProblem.value === "" && " (asking for it)"}
        </span>
        {violations.length > 0 && (
          <button type="button" class="violation" data-violation onClick={() => jumpToViolation(violations)}>
            {violations.length === 1 ? "Jump to the violation" : `Jump to the violations (${violations.length})`}
          </button>
        )}
      </div>
      <TrackEnd time={bounds.value.fromTime} />
      <div class="track">
        <input
          type="range"
          aria-label="Moment"
          min={from}
          max={to}
          step={1}
          value={at}
          aria-valuetext={isLive.value ? "now" : `${timeText(shownTime.value)}${selected.value === null ? "" : ""}`}
          onInput={(event) => lookAt(Number(event.currentTarget.value))}
        />
        <div class="marks">
          {shownMarks.value.map((mark) => (
            <button
              key={`${mark.serial}${mark.kind}`}
              type="button"
              tabIndex={-1}
              class={`mark-point ${mark.kind}`}
              style={{ left: share(mark.serial) }}
              title={`${timeText(mark.time)} ${mark.text}`}
              aria-label={`${mark.text}, ${timeText(mark.time)}`}
              data-mark={mark.kind}
              onClick={() => lookAt(mark.serial)}
            />
          ))}
        </div>
      </div>
      <TrackEnd time={bounds.value.toTime} />
      <MarkList list={shownMarks.value} />
    </section>
  );
}

/** The time at one end of the track. */
function TrackEnd({ time }: { readonly time: number }) {
  return time === 0 ? null : <time class="hint track-end">{timeText(time).slice(0, 8)}</time>;
}

/** The same marks as a list, for the keyboard and for screen readers. */
function MarkList({ list }: { readonly list: readonly TimelineMark[] }) {
  return (
    <select
      class="mark-list"
      aria-label="Go to a mark"
      value={list.some(({ serial }) => serial === cursor.value) ? cursor.value! : ""}
      onChange={(event) => {
        const serial = Number(event.currentTarget.value);
        if (serial > 0) lookAt(serial);
      }}
    >
      <option value="">{list.length === 0 ? "no marks yet" : "Go to …"}</option>
      {list.toReversed().map((mark) => (
        <option key={`${mark.serial}${mark.kind}`} value={mark.serial}>
          {`${timeText(mark.time)} ${mark.text}`}
        </option>
      ))}
      {list.length === maxShown && <option disabled>The log has the other marks.</option>}
    </select>
  );
}

/** Moves to the next or the previous line of the log, or row of the sequence. */
function stepBy(direction: 1 | -1): void {
  const entries = route.peek().view === "sequence" ? sequenceEntries() : listed.peek();
  const at = cursor.peek() ?? Infinity;
  const index = entries.findIndex(({ serial }) => serial === at);
  // Lines are ordered by time, which is not always the order of their serials.
  const next =
    index !== -1
      ? entries[index + direction]
      : direction === 1
        ? entries.find(({ serial }) => serial > at)
        : entries.findLast(({ serial }) => serial < at);
  if (next !== undefined) look(next);
  else if (direction === 1) lookNow();
}

function jumpToViolation(violations: readonly TimelineMark[]): void {
  const at = cursor.peek() ?? -1;
  const next = violations.find(({ serial }) => serial > at) ?? violations[0];
  if (next !== undefined) lookAt(next.serial);
}
