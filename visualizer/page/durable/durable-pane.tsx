/** The tab "Actors": the durable actors of an ensemble. Ids, states and contexts are rendered only as text. */
import { batch, computed } from "@preact/signals";
import { useEffect, useLayoutEffect } from "preact/hooks";
import type { ActorCensus, ActorView, KindChart } from "../../cluster/actor-views.ts";
import { lastKnown } from "../../history/known.ts";
import { follow } from "../chart/camera.ts";
import { ChartPane } from "../chart/chart-pane.tsx";
import { DurableActor } from "./durable-actor.tsx";
import { DurableDrops } from "./durable-drops.tsx";
import { DurableList, query } from "./durable-list.tsx";
import { durableActor, durableChart, type KindName, listedState, tallies } from "./durable-state.ts";
import { FailingList, useFailingActors } from "./failing-list.tsx";
import { refit } from "../chart/fit.ts";
import { isHeatShown } from "../chart/heat.ts";
import { hello, isLive } from "../state/model.ts";
import { Doubt, useReply } from "../widgets/reply.tsx";
import { go, route, setParams } from "../state/route.ts";
import { store, stores } from "../state/selection.ts";
import { Choice } from "../widgets/widgets.tsx";
import "../styles/durable.css";

export function DurablePane() {
  const ensemble = store.value;
  const canRead = hello.value.commands.includes("actors.kinds");
  const failing = useFailingActors(canRead);
  const kinds = useReply<string[]>("actors.kinds", canRead && ensemble !== "" ? { ensemble } : null);
  const kind = route.value.machine ?? lastKnown(kinds)?.[0];
  // The address keeps the default, so that a new kind does not take its place.
  useLayoutEffect(() => {
    if (kind !== undefined) go({ machine: kind }, true);
  }, [kind, route.value.machine]);
  return (
    <>
      <section class="pane durable durable-head" aria-label="Actors">
        <div class="buttons">
          <h2>Actors of</h2>
          <Choice
            label="Ensemble"
            names={stores.value}
            chosen={ensemble}
            choose={(group) => go({ group, machine: null, node: null })}
          />
          {kind !== undefined && (
            <Choice
              label="Kind"
              names={[...new Set([...(lastKnown(kinds) ?? []), kind])]}
              chosen={kind}
              choose={(machine) => go({ machine, node: null })}
            />
          )}
          <FailingList found={failing} namesUnread />
        </div>
        {canRead && !isLive.value && (
          <p class="joint" role="status">
            The timeline is paused, but this tab shows the present. An actor's past is in its history.
          </p>
        )}
        {canRead && <Doubt about={kinds} />}
        {canRead && kind !== undefined && <DurableDrops key={`${ensemble}/${kind}`} ensemble={ensemble} kind={kind} />}
        {!canRead && <p class="empty">This inspector has no client. Start it with quorate up or quorate inspect.</p>}
        {kinds.kind === "current" && kinds.value.length === 0 && (
          <p class="empty">
            This ensemble has no durable actors. Start one with <code>durable(machine, {"{ store }"})</code> of
            quorate/actors.
          </p>
        )}
      </section>
      {canRead && kind !== undefined && <Kind key={`${ensemble}/${kind}`} ensemble={ensemble} kind={kind} />}
    </>
  );
}

/** What a person has opened within one actor: a child machine, one of its instances, and an entry of the history. */
interface Focus {
  readonly src: readonly string[];
  readonly member?: string | undefined;
  readonly step?: number | undefined;
}

const opened = computed((): Focus => {
  const { child, member, step } = route.value.params;
  const src = new URLSearchParams(child).getAll("src");
  return { src, member: member || undefined, step: step ? Number(step) : undefined };
});

function open({ src, member = "", step }: Focus): void {
  setParams({ child: String(new URLSearchParams(src.map((one) => ["src", one]))), member, step: String(step ?? "") });
}

function Kind({ ensemble, kind }: KindName) {
  const id = route.value.node;
  const focus = opened.value;
  const { src } = focus;
  const census = useReply<ActorCensus>(
    "actors.count",
    { ensemble, kind, ...query.value, state: listedState.value },
    { keepsStale: true },
  );
  const counted = lastKnown(census);
  const version = counted?.chartVersion;
  const source = { ensemble, kind, src };
  const chart = useReply<KindChart>("actors.chart", version === undefined ? null : source, { version });
  const stored = lastKnown(chart);
  const actor = useReply<ActorView>(
    "actors.get",
    id === null ? null : { ensemble, kind, id, member: focus.member ?? "" },
  );
  const { family = [], steps = [] } = lastKnown(actor) ?? {};
  const member = family.find(({ address }) => address === focus.member) ?? family[0];
  const instance = family.find((one) => String(one.src) === String(src));
  const past = steps.find(({ step }) => step === focus.step);
  const paths = String(member?.src) === String(src) ? (past ?? member)?.paths : undefined;
  const hasCrashed = past === undefined && member?.status === "error";

  useEffect(() => {
    if (src.length > 0 && focus.member === undefined && instance !== undefined)
      open({ ...focus, member: instance.address });
  }, [instance?.address]);
  useLayoutEffect(() => {
    isHeatShown.value = false;
    durableChart.value =
      stored === undefined
        ? null
        : { ...stored, name: [kind, ...src].join("-"), source, open: (next) => open({ src: next }) };
  }, [stored]);
  useLayoutEffect(() => void (tallies.value = src.length === 0 ? (counted?.states ?? []) : []), [counted, src.length]);
  useLayoutEffect(() => {
    const at = paths?.filter((path) => !paths.some((other) => other.startsWith(`${path}.`)));
    durableActor.value =
      at === undefined
        ? null
        : { actor: kind, machine: kind, node: kind, at, context: {}, lastMove: null, lastStep: null, hasCrashed };
  }, [String(paths), hasCrashed]);
  // The pane of an actor takes a part of the chart's width.
  useEffect(refit, [id === null]);
  useEffect(() => follow(true), [id, focus.step]);
  useLayoutEffect(() => clearChart, []);

  return (
    <>
      <DurableList reply={census} />
      {!("isFault" in chart) ? (
        <ChartPane />
      ) : (
        <section class="pane" aria-label="Statechart">
          <Doubt about={chart} />
        </section>
      )}
      {id !== null && (
        <DurableActor
          key={id}
          target={{ ensemble, kind, id }}
          reply={actor}
          member={member}
          step={focus.step}
          showStep={(step) => open({ ...focus, step })}
          showMember={(one) => open({ src: one.src, member: one.address })}
        />
      )}
    </>
  );
}

function clearChart(): void {
  batch(() => {
    durableChart.value = null;
    durableActor.value = null;
    tallies.value = [];
  });
}
