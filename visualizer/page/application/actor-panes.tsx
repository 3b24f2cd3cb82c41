/** Lists an application's actors, and says which of them have failed or are missing. */
import { computed, signal } from "@preact/signals";
import { outcomeOf } from "../../chart/wording.ts";
import type { LogEntry } from "../../history/stream.ts";
import { nameOf } from "../../history/active-state.ts";
import { maxActors } from "../../application/actor-limit.ts";
import { countText } from "../../episodes/episode.ts";
import { shortName } from "../../application/actor-names.ts";
import { byUrgency, failureOf } from "../../application/departures.ts";
import { annotationOf } from "../../application/step-outcome.ts";
import { isTask } from "../../application/task-chart.ts";
import { steady } from "../widgets/memo.ts";
import { departed, isLive, look, world } from "../state/model.ts";
import { go, route } from "../state/route.ts";
import { actors, chosenActor } from "../state/selection.ts";
import { clockText, eventText } from "../widgets/text.ts";
import { keepInSight } from "../widgets/widgets.tsx";
import { actorNames } from "./names.ts";
import { TaskRow } from "./task-row.tsx";

const maxFailures = 3;

const chosen = computed(() => chosenActor.value?.actor ?? "");

/** A list with more rows than this has a search. */
const maxWithoutSearch = 6;
const byNumbers = new Intl.Collator("en", { numeric: true });
const search = signal("");

function byPath(one: readonly string[], other: readonly string[]): number {
  const at = one.findIndex((name, index) => name !== other[index]);
  if (at === -1 || at >= other.length) return one.length - other.length;
  return byNumbers.compare(one[at]!, other[at]!) || (one[at]! < other[at]! ? -1 : 1);
}

/** Only a change of the actors sorts them again. A task comes before a machine of its name, whose children follow it. */
const ids = steady(() => [...world.value.actors.keys(), ...departed.value.actors.map(({ actor }) => actor)].sort());
const sorted = computed(() =>
  [...new Set(ids.value)]
    .map((actor) => ({ actor, path: actorNames.value.partsOf(nameOf(actor)) }))
    .sort((a, b) => byPath(a.path, b.path)),
);

/** The rows list each actor's children below it. */
const rows = steady(() =>
  sorted.value.flatMap(({ actor, path }) => {
    const running = world.value.actors.get(actor);
    const one = running ?? departed.value.actors.find((gone) => gone.actor === actor);
    if (one === undefined) return [];
    const status = annotationOf(one.lastStep?.record, "@status") ?? (running === undefined ? "gone" : undefined);
    return { actor, at: one.at, status, path, values: isTask(one) ? one.context : undefined };
  }),
);

type Row = (typeof rows.value)[number];

function isFound({ actor, at, status, path }: Row, words: readonly string[]): boolean {
  const failed = status === "error" || at[0] === "error" ? "failed" : "";
  const text = [path.join("/"), actor, ...at, status, failed].join(" ").toLowerCase();
  return words.every((word) => text.includes(word));
}

const unlistedText = computed(() => {
  const all = [...world.value.nodes.values()].flatMap(({ unlisted }) => unlisted ?? []);
  const [running = 0, finished = 0] = (["running", "finished"] as const).map((kind) =>
    all.reduce((sum, one) => sum + one[kind], 0),
  );
  if (world.value.isCut) return "More actors run than the page can list.";
  if (running + finished === 0) return "";
  return `${running} running and ${finished} finished actors are not listed: an application reports ${countText(maxActors, "actor")} at most.`;
});

export function ActorList() {
  const all = rows.value;
  const words = search.value.toLowerCase().match(/\S+/g) ?? [];
  const found = all.filter((row) => isFound(row, words));
  return (
    <section class={words.length > 0 ? "pane actors searched" : "pane actors"} aria-label="Actors">
      <div class="buttons">
        <h2 class="grow">
          Actors <span class="count">{words.length > 0 ? `${found.length} of ${all.length}` : all.length}</span>
        </h2>
        {(all.length > maxWithoutSearch || search.value !== "") && (
          <input
            type="search"
            aria-label="Find an actor"
            placeholder="Find by name or state"
            value={search.value}
            onInput={(event) => (search.value = event.currentTarget.value)}
          />
        )}
      </div>
      <ul key={search.value} data-list>
        {found.map((row) => {
          // The ancestors of a row that was found can be missing, so it has their names and no indent.
          const depth = words.length > 0 ? 0 : row.path.length - 1;
          return (
            <li
              key={row.actor}
              class={depth > 0 ? "child" : ""}
              style={{ marginLeft: `${12 * depth}px` }}
              ref={row.actor === chosen.value ? keepInSight : null}
            >
              <ActorRow {...row} name={row.path.slice(depth).join("/")} />
            </li>
          );
        })}
      </ul>
      {found.length === 0 && (
        <p class="empty">{`No ${unlistedText.value === "" ? "" : "listed "}actor has this name or state.`}</p>
      )}
      {unlistedText.value !== "" && (
        <p class="hint" data-left-out>
          {unlistedText.value}
        </p>
      )}
    </section>
  );
}

function ActorRow({ actor, at, status, values, name }: Row & { readonly name: string }) {
  const path = nameOf(actor);
  if (values !== undefined) {
    const taskStatus = at[0] === "active" ? (status ?? "active") : (at[0] ?? "");
    return <TaskRow path={path} name={shortName(name)} status={taskStatus} values={values} />;
  }
  return (
    <button
      type="button"
      class="item"
      data-actor={path}
      title={[path, ...at].join("\n")}
      aria-pressed={actor === chosen.value}
      onClick={() => go({ node: path })}
    >
      <strong class="cut">{shortName(name)}</strong>{" "}
      <span class="hint cut">{at.map((state) => state.split(".").at(-1)).join(", ")}</span>
      {status !== undefined && <span class={`status ${status}`}>{status === "error" ? "failed" : status}</span>}
    </button>
  );
}

/** The serials of the failures whose notices were closed. */
const dismissed = signal<readonly number[]>([]);

/** Names each actor that has failed, with the event and the message, also after its application has gone. */
export function Failures() {
  const current = [...world.value.actors.values()].flatMap((actor) => failureOf(actor) ?? []);
  const earlier = departed.value.failures.filter(
    (old) => !current.some(({ record }) => record.actor === old.record.actor),
  );
  const failed = [...current, ...earlier].filter(({ serial }) => !dismissed.value.includes(serial));
  const show = (entry: LogEntry): void => {
    go({ node: nameOf(entry.record.actor) });
    look(entry);
  };
  return byUrgency(failed, chosen.value)
    .slice(0, maxFailures)
    .map((entry, at) => (
      <div key={entry.serial} class="notice failure buttons" role="alert">
        <p class="grow" data-failure={nameOf(entry.record.actor)}>
          {earlier.includes(entry) && world.value.actors.has(entry.record.actor) && "An earlier "}
          <strong>{actorNames.value.fullName(nameOf(entry.record.actor))} failed</strong>
          {occasionOf(entry)}: {annotationOf(entry.record, "@error")}
        </p>
        {at === maxFailures - 1 && failed.length > maxFailures && (
          <strong>{`${failed.length - maxFailures} more`}</strong>
        )}
        <button type="button" onClick={() => show(entry)}>{`Go to ${clockText(entry.time)}`}</button>
        <button type="button" onClick={() => (dismissed.value = [...dismissed.value, entry.serial])}>
          Dismiss
        </button>
      </div>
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
      <section class="pane welcome" aria-label="No actors">
        <h2 class="verdict">{`${actorNames.value.fullName(wanted)} does not run${isLive.value ? "" : " at this moment"}`}</h2>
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
