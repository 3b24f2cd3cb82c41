/** Shows JSON as a tree that folds, and marks what differs from an earlier value. */
import { useSignal } from "@preact/signals";
import type { Json } from "#protocol/trace";
import { cutMark, fieldOf, isChanged, type Parts, partsOf } from "../../application/cuts.ts";
import { plainText } from "../../application/plain-text.ts";
import { countText } from "../../episodes/episode.ts";
import { type Pair, pairsOf } from "../../history/difference.ts";

/** A side is undefined where it lacks the field. */
interface Sides {
  readonly value: Json | undefined;
  readonly before?: Json | undefined;
}

export function ValueTree({ value, before = value, label = "Fields" }: Sides & { readonly label?: string }) {
  return (
    <div class="tree" tabIndex={0} role="group" aria-label={label}>
      <Fields value={value} before={before} />
    </div>
  );
}

function Fields({ value, before }: Sides) {
  const now = partsOf(value);
  return (
    <ul>
      {rowsOf(now, partsOf(isChanged(before, value) ? before : value)).map(({ name, ...sides }) => (
        <Field key={`${name} ${sides.after === undefined}`} name={name} value={sides.after} before={sides.before} />
      ))}
      {now !== undefined && now.missing !== 0 && (
        <li data-cut-off>
          <p class="hint">{missingText(now)}</p>
        </li>
      )}
    </ul>
  );
}

/** Lists the fields or items that a value has, and those that it has lost. */
function rowsOf(now: Parts | undefined, earlier: Parts | undefined): Pair[] {
  if (now?.isList === true && earlier?.isList === true) {
    const pairs = pairsOf(earlier, now);
    const paired = pairs.filter(({ after }) => after !== undefined).length;
    // The remaining items have come out of the part that was cut.
    return [...pairs, ...[...now.fields].slice(paired).map(([name, after]) => ({ name, before: after, after }))];
  }
  const removed = [...(earlier?.fields.keys() ?? [])].filter((name) => fieldOf(now, name) === undefined);
  const names = [...(now?.fields.keys() ?? []), ...removed];
  return names.map((name) => ({ name, before: fieldOf(earlier, name), after: fieldOf(now, name) }));
}

function missingText({ isList, missing }: Parts): string {
  if (Number.isNaN(missing)) return "left out while the application was busy";
  return `${cutMark} ${countText(missing, isList ? "more item" : "more field")}, not shown`;
}

/** Describes a value on one line, with the true size of a list or record that was cut. */
export function summaryOf(value: Json): string {
  const { isList = false, fields = new Map<string, Json>(), missing = 0 } = partsOf(value) ?? {};
  const size = fields.size + missing;
  if (size === 0) return plainText(value);
  if (isList) return `[${countText(size, "item")}]`;
  return `{ ${missing > 0 ? countText(size, "field") : [...fields.keys()].join(", ")} }`;
}

/** A branch is open while it holds a change, until a person folds or unfolds it. */
function Field({ name, value, before }: Sides & { readonly name: string }) {
  const choice = useSignal<boolean | null>(null);
  const hasChanged = isChanged(before, value);
  const isOpen = choice.value ?? hasChanged;
  const label = <span class="field-name">{`${name}:`}</span>;
  const Now = hasChanged ? "ins" : "span";
  const { fields, missing = 0 } = partsOf(value) ?? {};
  return (
    <li data-field={name} data-changed={hasChanged}>
      {value !== undefined && (missing > 0 || (fields?.size ?? 0) > 0) ? (
        <>
          <button type="button" class="cut" aria-expanded={isOpen} onClick={() => (choice.value = !isOpen)}>
            {label} {summaryOf(value)}
          </button>
          {isOpen && <Fields value={value} before={before} />}
        </>
      ) : (
        <p>
          {label} {hasChanged && before !== undefined && <del>{summaryOf(before)}</del>}{" "}
          {value !== undefined && <Now>{plainText(value)}</Now>}
        </p>
      )}
    </li>
  );
}
