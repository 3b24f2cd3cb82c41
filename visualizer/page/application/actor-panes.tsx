/** The panes beside an application's chart: its actors, the events that one of them accepts, and its context. */
import { computed, useSignal } from "@preact/signals";
import type { Json } from "#machines/protocol/trace";
import { grouped, describe } from "../../chart/boxes.ts";
import { isWithin } from "../../chart/parts.ts";
import { outcomeOf } from "../../chart/wording.ts";
import type { LogEntry } from "../../history/stream.ts";
import { nameOf } from "../../history/active-state.ts";
import { plainText } from "../../application/plain-text.ts";
import { annotationOf } from "../../application/step-outcome.ts";
import { command } from "../state/connection.ts";
import { steady } from "../widgets/memo.ts";
import { hello, isLive } from "../state/model.ts";
import { go, route } from "../state/route.ts";
import { actors, chart, chosenActor } from "../state/selection.ts";
import { eventText } from "../widgets/text.ts";
import { scene } from "../replay/replay.ts";

const maxFailures = 3;

const chosen = computed(() => chosenActor.value?.actor ?? "");

/** The rows list each actor's children below it. */
const rows = steady(() =>
  actors.value
    .map(({ actor, at, lastStep }) => ({
      actor,
      at,
      status: annotationOf(lastStep?.record, "@status"),
      path: nameOf(actor).split("/"),
    }))
    .sort((a, b) => (a.path.join("\0") < b.path.join("\0") ? -1 : 1)),
);

export function ActorList() {
  return (
    <section class="pane actors" aria-label="Actors">
      <h2>
        Actors <span class="count">{rows.value.length}</span>
      </h2>
      <ul>
        {rows.value.map(({ actor, at, status, path }) => (
          <li key={actor} class={path.length > 1 ? "child" : ""} style={{ marginLeft: `${12 * (path.length - 1)}px` }}>
            <button
              type="button"
              class="item"
              data-actor={nameOf(actor)}
              title={[nameOf(actor), ...at].join("\n")}
              aria-pressed={actor === chosen.value}
              onClick={() => go({ node: nameOf(actor) })}
            >
              <strong class="cut">{path.at(-1)}</strong>{" "}
              <span class="hint cut">{at.map((state) => state.split(".").at(-1)).join(", ")}</span>
              {status !== undefined && <span class={`status ${status}`}>{status === "error" ? "failed" : status}</span>}
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** Names each actor that has failed, with the event and the message. */
export function Failures() {
  const failed = actors.value.flatMap(({ lastStep }) =>
    annotationOf(lastStep?.record, "@status") === "error" ? (lastStep ?? []) : [],
  );
  return failed.slice(0, maxFailures).map((entry) => (
    <p key={entry.serial} class="notice failure" role="alert" data-failure={nameOf(entry.record.actor)}>
      <strong>{nameOf(entry.record.actor)} failed</strong>
      {occasionOf(entry)}: {annotationOf(entry.record, "@error")}
    </p>
  ));
}

function occasionOf(entry: LogEntry): string {
  const { event } = entry.record;
  if (event === "xstate.init") return " at its start";
  return event === "" ? "" : ` ${outcomeOf(event) === "error" ? "because" : "on"} ${eventText(entry)}`;
}

export function NoActors() {
  const wanted = route.value.node;
  if (wanted !== null && actors.value.length > 0)
    return (
      <section class="pane welcome" aria-label="No actors" data-absent={wanted}>
        <h2 class="verdict">{`${wanted} does not run${isLive.value ? "" : " at this moment"}`}</h2>
        <p>
          It has ended, has not started, or its application is not connected. Choose an actor, or a step of the log.
        </p>
      </section>
    );
  return (
    <section class="pane welcome" aria-label="No actors">
      <h2 class="verdict">No actor is connected</h2>
      <p>
        Add this to your application, and load it in another tab. Use the server address that the inspector has printed.
      </p>
      <pre>
        {'import { inspectActor } from "quorate/inspector/browser";\n\ninspectActor(actor, { server: "ws://…" });'}
      </pre>
      <p>
        Stately's client works too: <code>{'createWebSocketInspector({ url: "ws://…" })'}</code>
      </p>
    </section>
  );
}

/** The events for which an active state has a transition. Guards are the application's code, and are not evaluated. */
const accepted = steady(() => {
  const { states = [], transitions = [] } = chart.value?.definition ?? {};
  const at = chosenActor.value?.at ?? [];
  if (annotationOf(chosenActor.value?.lastStep?.record, "@status") !== undefined) return [];
  if (states.some(({ path, parent, type }) => parent === "" && type === "final" && at.includes(path))) return [];
  const events = (at.length === 0 ? [""] : at).flatMap((path) => {
    const own = transitions.filter(
      ({ source, eventType }) => isWithin(path, source) && !/^$|\*$|^xstate\./.test(eventType),
    );
    // A state that ignores an event hides it from the states around it.
    const hiding = own.filter(({ ignored, guard }) => ignored && guard === "");
    return own.filter(
      ({ eventType, source }) => !hiding.some((one) => one.eventType === eventType && isWithin(one.source, source)),
    );
  });
  return [...grouped([...new Set(events)], ({ eventType }) => eventType)].map(([type, same]) => ({
    type,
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

function payloadOf(text: string): Record<string, Json> | null {
  try {
    const payload = JSON.parse(text.trim() || "{}") as Record<string, Json>;
    return typeof payload === "object" && !Array.isArray(payload) ? payload : null;
  } catch {
    return null;
  }
}

export function SendPane() {
  const text = useSignal("");
  const feedback = useSignal({ isGood: true, text: "" });
  if (!hello.value.commands.includes("actor.send")) return null;
  const send = async (type: string): Promise<void> => {
    const payload = payloadOf(text.value);
    feedback.value = {
      isGood: payload !== null,
      text: payload === null ? 'Write the payload as a JSON object: { "name": 1 }' : "Sending …",
    };
    if (payload === null) return;
    const { ok, result, message } = await command("actor.send", { actor: chosen.value, event: { ...payload, type } });
    feedback.value = { isGood: result === "taken", text: ok ? `${type} ${outcomes[result as string]}` : message };
  };
  return (
    <section class="pane send" aria-label="Send an event">
      <h2 class="cut">Send an event to {nameOf(chosen.value)}</h2>
      <input
        aria-label="Payload"
        placeholder='Payload, such as { "id": 1 }'
        spellcheck={false}
        value={text.value}
        onInput={(event) => (text.value = event.currentTarget.value)}
      />
      <div class="buttons">
        {accepted.value.map(({ type, title }, place) => (
          <button
            key={place}
            type="button"
            class="primary cut"
            data-event={type}
            title={title}
            disabled={!isLive.value}
            onClick={() => void send(type)}
          >
            {type}
          </button>
        ))}
      </div>
      {accepted.value.length === 0 && <p class="empty">The active states accept no event. Choose another actor.</p>}
      <p role="status" class={feedback.value.isGood ? "hint" : "problem"}>
        {isLive.value ? feedback.value.text : "This is the past. Press Live to send events."}
      </p>
    </section>
  );
}

export function ContextPane() {
  const fields = Object.entries((scene.value?.actors[0] ?? chosenActor.value)?.context ?? {});
  if (fields.length === 0) return null;
  return (
    <section class="pane context" aria-label="Context" tabIndex={0}>
      <h2>Context</h2>
      <dl>{fields.flatMap(([name, value]) => [<dt>{name}</dt>, <dd>{plainText(value)}</dd>])}</dl>
    </section>
  );
}
