/** The buttons that send events to an application's actor. */
import { useSignal } from "@preact/signals";
import { useRef } from "preact/hooks";
import type { Json, TraceRecord } from "#protocol/trace";
import { afterClick, noDraft, typedEvent } from "../../application/drafts.ts";
import { plainText, undefinedMark } from "../../application/plain-text.ts";
import { annotationOf, payloadOf } from "../../application/step-outcome.ts";
import { describe, grouped } from "../../chart/boxes.ts";
import { isWithin } from "../../chart/parts.ts";
import { nameOf } from "../../history/active-state.ts";
import { command } from "../state/connection.ts";
import { hello, isLive, moves, tailEntries, world } from "../state/model.ts";
import { chart, chosenActor } from "../state/selection.ts";
import { steady } from "../widgets/memo.ts";
import { actorNames } from "./names.ts";

/** The events for which an active state has a transition. Guards are the application's code, and are not evaluated. */
const accepted = steady(() => {
  const { states = [], transitions = [] } = chart.value?.definition ?? {};
  const at = chosenActor.value?.at ?? [];
  if (annotationOf(chosenActor.value?.lastStep?.record, "@status") !== undefined) return [];
  if (states.some(({ path, parent, type }) => parent === "" && type === "final" && at.includes(path))) return [];
  const events = (at.length === 0 ? [""] : at).flatMap((path) => {
    const own = transitions.filter(
      ({ source, eventType }) => isWithin(path, source) && !/^$|^xstate\./.test(eventType),
    );
    // A state that ignores an event hides it from the states around it.
    const hiding = own.filter(({ ignored, guard }) => ignored && guard === "");
    return own.filter(
      ({ eventType, source }) => !hiding.some((one) => one.eventType === eventType && isWithin(one.source, source)),
    );
  });
  return [...grouped([...new Set(events)], ({ eventType }) => eventType)].map(([type, same]) => ({
    type,
    ids: same.map(({ id }) => id),
    title: same.map(describe).join("\n"),
  }));
});

const outcomes: Readonly<Record<string, string>> = {
  taken: "was taken.",
  ignored: "caused no transition. The log says why.",
  failed: "made the actor fail.",
  stopped: "was not sent: the actor has stopped.",
  refused: "was not sent: the actor is inspected with controls: false.",
  unsupported: "was not sent: Stately's client accepts no events. Use inspectActor to send them.",
};

/** Returns the last payload that this machine has accepted, as text. It is empty if these transitions needed none. */
function lastPayload(type: string, ids: readonly string[]): string | undefined {
  const fits = ({ machine, event, transitions, data }: TraceRecord): boolean =>
    machine === chart.peek()?.name &&
    event === type &&
    transitions.some((id) => ids.includes(id) || Object.keys(payloadOf(data)).length > 0) &&
    // These keys mark a payload that was too large or too slow to read, and one that is hidden.
    !("…" in data || "@selected" in data);
  const entry = [...moves.peek(), ...tailEntries()].findLast((one) => one.what === "record" && fits(one.record));
  if (entry?.what !== "record") return undefined;
  const text = JSON.stringify(payloadOf(entry.record.data), (_, value: unknown) =>
    value === undefinedMark ? undefined : value,
  );
  return text === "{}" ? "" : plainText(JSON.parse(text) as Json);
}

function useDraft(actor: string) {
  const field = useRef<HTMLInputElement>(null);
  const draft = useSignal(noDraft);
  const feedback = useSignal({ isGood: true, text: "" });
  const send = async (type: string, text: string): Promise<void> => {
    const event = typedEvent(type, text);
    const isGood = typeof event !== "string";
    draft.value = isGood ? noDraft : { type, text };
    feedback.value = { isGood, text: isGood ? "Sending …" : event };
    if (!isGood) return;
    const { ok, result, message } = await command("actor.send", { actor, event });
    feedback.value = { isGood: result === "taken", text: ok ? `${event.type} ${outcomes[result as string]}` : message };
    // A payload that had no effect comes back, to be corrected.
    if (result !== "taken" && text !== "" && draft.value.text === "") draft.value = { type, text };
  };
  const choose = (type: string, ids: readonly string[]): void => {
    const last = lastPayload(type, ids);
    const next = afterClick(draft.value, type, last);
    if (typeof next === "string") return void send(type, next);
    draft.value = next;
    const advice = next.text === "" ? `Type a payload if ${type} needs one` : `Check the payload of ${type}`;
    feedback.value = { isGood: true, text: `Not sent yet. ${advice}, then press Enter.` };
    return field.current?.focus();
  };
  return { field, draft, feedback, send, choose };
}

export function SendPane() {
  const actor = chosenActor.value?.actor ?? "";
  const { field, draft, feedback, send, choose } = useDraft(actor);
  if (!hello.value.commands.includes("actor.send") || !world.value.actors.has(actor)) return null;
  const { type: opened, text } = draft.value;
  const maySend = opened !== "" && isLive.value;
  const takeKey = ({ key, repeat, isComposing }: KeyboardEvent): void => {
    if (key === "Enter" && maySend && !repeat && !isComposing) void send(opened, text);
  };
  return (
    <section class="pane send" aria-label="Send an event">
      <h2 class="cut">Send an event to {actorNames.value.fullName(nameOf(actor))}</h2>
      <div class="buttons events">
        {accepted.value.map(({ type, ids, title }) => (
          <button
            key={type}
            type="button"
            class="primary cut"
            data-event={type}
            title={title}
            aria-current={type === opened || undefined}
            disabled={!isLive.value}
            onClick={() => choose(type, ids)}
          >
            {type}
          </button>
        ))}
        {accepted.value.length === 0 && <p class="empty">The active states accept no event. Choose another actor.</p>}
      </div>
      <div class="buttons">
        <input
          ref={field}
          class="grow"
          aria-label="Payload"
          placeholder='Payload, such as { "id": 1 }'
          spellcheck={false}
          value={text}
          onInput={(event) => (draft.value = { ...draft.value, text: event.currentTarget.value, isTyped: true })}
          onKeyDown={takeKey}
        />
        {maySend && (
          <button type="button" class="call" onClick={() => void send(opened, text)}>
            Send
          </button>
        )}
      </div>
      <p role="status" class={feedback.value.isGood ? "hint" : "problem"}>
        {isLive.value ? feedback.value.text : "This is the past. Press Live to send events."}
      </p>
    </section>
  );
}
