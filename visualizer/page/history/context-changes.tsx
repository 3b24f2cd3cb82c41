/** Lists what a step has changed in the context, and says where a change may be hidden. */
import { useSignal } from "@preact/signals";
import { useMemo } from "preact/hooks";
import type { Json } from "#protocol/trace";
import { partsOf } from "../../application/cuts.ts";
import { plainText, undefinedMark } from "../../application/plain-text.ts";
import { annotationOf } from "../../application/step-outcome.ts";
import { shorten } from "../../chart/text.ts";
import { type ContextChange, differences, unseenPaths } from "../../history/difference.ts";
import type { Known } from "../../history/known.ts";
import type { ActorNow, LogEntry, StreamEntry } from "../../history/stream.ts";
import { stretch } from "../state/model.ts";
import { isProgram } from "../state/selection.ts";
import { summaryOf, ValueTree } from "../widgets/value-tree.tsx";

const maxRows = 40;
const maxPaths = 4;
/** A longer value is shortened, and can be unfolded. */
const maxLetters = 160;

type Earlier = Pick<ActorNow, "context" | "lastStep">;

interface Props {
  readonly entry: LogEntry;
  /** Its actor before it. */
  readonly before: Known<Earlier>;
}

export function ContextChanges({ entry, before }: Props) {
  const isWhole = useSignal(false);
  const [changes, doubts] = useMemo(
    () =>
      before.kind === "unknown"
        ? [[], [before.why]]
        : [differences(before.value.context, entry.record.context), doubtsOf(entry, before.value)],
    [entry, before.kind],
  );
  const shown = isWhole.value ? changes : changes.slice(0, maxRows);
  return (
    <div class="changes">
      <table class="difference">
        <caption>Context, what changed</caption>
        <tbody>
          {shown.map((change) => (
            <Change {...change} />
          ))}
        </tbody>
      </table>
      {shown.length < changes.length && (
        <button type="button" class="link" onClick={() => (isWhole.value = true)}>
          {`Show all ${changes.length} changes`}
        </button>
      )}
      {changes.length === 0 && before.kind !== "unknown" && (
        <p>{doubts.length === 0 ? unchangedText(entry, before.value) : "No change is visible."}</p>
      )}
      {doubts.map((doubt) => (
        <p class="hint" data-doubt>
          {doubt}
        </p>
      ))}
    </div>
  );
}

/** No row shows the order of keys, which matters in a `Map`. */
function unchangedText({ record }: LogEntry, previous: Earlier): string {
  const isSame = plainText(record.context) === plainText(previous.context);
  return isSame ? "nothing that is visible" : "Only the order of keys has changed.";
}

/** Says in sentences why the list of changes may not be exact. */
function doubtsOf({ serial, time, record, before }: LogEntry, previous: Earlier): string[] {
  const unseen = unseenPaths(previous.context, record.context).map((path) => shorten(path || "the context", 60));
  const more = unseen.length > maxPaths ? ` and ${unseen.length - maxPaths} more` : "";
  // An application sends the last dropped step of each actor together with the gap. The other actors have lost none.
  const isMissed = (one: StreamEntry): boolean =>
    one.what === "gap" && one.gap.node === record.node && (one.time === time || !isProgram.peek());
  const since = previous.lastStep?.serial ?? 0;
  const hasGap =
    before === undefined && stretch.peek().some((one) => one.serial >= since && one.serial < serial && isMissed(one));
  return [
    unseen.length > 0 &&
      `A change may lie in what is cut or only named: ${unseen.slice(0, maxPaths).join(", ")}${more}.`,
    annotationOf(record, "@selected") !== undefined && "A change may lie in what the option “context” has hidden.",
    !isProgram.peek() && "A change may lie in a field that the node has left out of its trace.",
    hasGap && "Steps are missing before this one, so this compares it with an earlier context.",
  ].filter((doubt) => doubt !== false);
}

function Change({ path, before, after, isItem }: ContextChange) {
  // A missing field reads as `undefined`, unless that is also its other value.
  const isOneSided = isItem === true || (before ?? after) === undefinedMark;
  const verb = !isOneSided ? "" : before === undefined ? "inserted" : after === undefined ? "removed" : "";
  const [oldText, newText] = textsOf(before, after);
  const folded = [after, before].find((value) => value !== undefined && plainText(value).length > maxLetters);
  return (
    <tr data-change={path}>
      <th scope="row">{`${path}:`}</th>
      <td>
        {verb !== "" && <em>{`${verb} `}</em>}
        {verb !== "inserted" && <del>{oldText}</del>}
        {verb === "" && " → "}
        {verb !== "removed" && <ins>{newText}</ins>}
      </td>
      {folded !== undefined && (
        <td class="folded">
          <details>
            <summary>{folded === after ? "the new value" : "the old value"}</summary>
            <ValueTree value={partsOf(folded) === undefined ? { text: folded } : folded} label={path} />
          </details>
        </td>
      )}
    </tr>
  );
}

/** A long list shows its size. Two long texts are shown from shortly before their first difference. */
function textsOf(...values: readonly (Json | undefined)[]): string[] {
  const [old = "", now = ""] = values.map((value = undefinedMark) => {
    const text = plainText(value);
    return text.length > maxLetters && Array.isArray(value) ? summaryOf(value) : text;
  });
  const common = old.split("").findIndex((letter, at) => letter !== now[at]);
  const from = common > maxLetters / 2 ? common - 20 : 0;
  return [old, now].map((text) => shorten(from > 0 ? `…${text.slice(from)}` : text, maxLetters));
}
