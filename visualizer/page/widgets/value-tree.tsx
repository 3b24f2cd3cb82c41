/** Shows JSON as a tree that folds, and marks what differs from an earlier value. */
import { useSignal } from "@preact/signals";
import type { Json } from "#machines/protocol/trace";
import { plainText } from "../../application/plain-text.ts";
import { countText } from "../../episodes/episode.ts";

/** A side is undefined where it lacks the field. */
interface Sides {
  readonly value: Json | undefined;
  readonly before?: Json | undefined;
}

function fieldsOf(value: Json | undefined): Map<string, Json> {
  return new Map(typeof value === "object" && value !== null ? Object.entries(value) : []);
}

export function ValueTree({ value, before = value }: Sides) {
  // A context that was left out, because reading it took too long, is no change.
  const isLeftOut = [value, before].some((side) => [...fieldsOf(side).keys()].join() === "…");
  return (
    <div class="tree" tabIndex={0} role="group" aria-label="Fields">
      <Fields value={value} before={isLeftOut ? value : before} />
    </div>
  );
}

function Fields({ value, before }: Sides) {
  const now = fieldsOf(value);
  const earlier = fieldsOf(before);
  return (
    <ul>
      {[...new Set([...now.keys(), ...earlier.keys()])].map((name) => (
        <Field key={name} name={name} value={now.get(name)} before={earlier.get(name)} />
      ))}
    </ul>
  );
}

function summaryOf(value: Json): string {
  const names = [...fieldsOf(value).keys()];
  if (names.length === 0) return plainText(value);
  return Array.isArray(value) ? `[${countText(names.length, "item")}]` : `{ ${names.join(", ")} }`;
}

/** A branch is open while it holds a change, until a person folds or unfolds it. */
function Field({ name, value, before }: Sides & { readonly name: string }) {
  const choice = useSignal<boolean | null>(null);
  const isChanged = JSON.stringify(value) !== JSON.stringify(before);
  const isOpen = choice.value ?? isChanged;
  const label = <span class="field-name">{`${name}:`}</span>;
  const Now = isChanged ? "ins" : "span";
  return (
    <li data-field={name} data-changed={isChanged}>
      {value !== undefined && fieldsOf(value).size > 0 ? (
        <>
          <button type="button" class="cut" aria-expanded={isOpen} onClick={() => (choice.value = !isOpen)}>
            {label} {summaryOf(value)}
          </button>
          {isOpen && <Fields value={value} before={before} />}
        </>
      ) : (
        <p>
          {label} {isChanged && before !== undefined && <del>{summaryOf(before)}</del>}{" "}
          {value !== undefined && <Now>{plainText(value)}</Now>}
        </p>
      )}
    </li>
  );
}
