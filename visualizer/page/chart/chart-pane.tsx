/** The chart with its tools: the choice of view, zoom and search. */
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { overviewOf, wholeView } from "../../chart/parts.ts";
import { copiedKeys, countText } from "../../episodes/episode.ts";
import { lastKnown } from "../../history/known.ts";
import type { MachineChart } from "../../history/stream.ts";
import { follow, followed, isFollowing, isUntouched, zoomBy } from "./camera.ts";
import { CellTable } from "./cell-table.tsx";
import { Chart, hoveredState } from "./chart.tsx";
import { ChartSwitch } from "./chart-switch.tsx";
import { ChartTable } from "./chart-table.tsx";
import { hasChartPane, isTableShown, toolProblem } from "./chart-tools.tsx";
import { chooseView, chosenView, type Drawn, drawn, revealState, view } from "./chart-view.ts";
import { fit, refit } from "./fit.ts";
import { chooseHeat, countsFile, heatProblem, heatSource, isHeatShown } from "./heat.ts";
import { chronicle } from "../state/chronicle.ts";
import { charts } from "../state/model.ts";
import { go, route } from "../state/route.ts";
import {
  chart,
  group,
  groups,
  hasTokens,
  isDurable,
  isOfClients,
  lastMove,
  lastRuns,
  purposeOf,
  runningActors,
  shown,
} from "../state/selection.ts";
import { PointedSource } from "../workbench/source-links.tsx";
import { clockText, eventText, guardText, wayText } from "../widgets/text.ts";
import { tests } from "../application/tests.ts";
import { Viewport, zoomStep } from "./viewport.tsx";
import { Badge, Choice } from "../widgets/widgets.tsx";
import { isWorkbench, workbench } from "../workbench/workbench.ts";
import { request } from "../workbench/workbench-requests.ts";
import { childMachines, hasParent, openMachine } from "./child-machines.ts";
import { Narration, PlayerBar } from "../replay/player.tsx";
import { replayed, takeReplayKey, transcribed } from "../replay/replay.ts";
import { NodePane, openedNode } from "../picture/node-pane.tsx";
import { NodePicture } from "../picture/node-picture.tsx";
import { Transcript } from "../replay/transcript.tsx";
import { Branches } from "../cluster/peer-facts.tsx";
import { LeaderLine } from "../cluster/leader-line.tsx";
import { Term } from "../widgets/tooltip.tsx";

const layoutText = {
  final: "",
  pending: "Improving the layout …",
  failed: "No better layout was found in time. Collapse states, or use the table.",
};

const childPrompt = "Open a child …";
const listText = "Too large for arrows: see “Overview”.";

function statusText({ view: drawnView, layout }: Drawn): string {
  if (drawnView.listAspect !== undefined) return listText;
  return layoutText[layout] || (drawnView.hasEventNames === true ? "“Details” has guards and actions." : "");
}

/** The first screen of a cluster has the picture of the nodes beside the chart, and the transcript in its side column. */
function isFirstScreen(): boolean {
  return hasTokens.value && route.value.view === "cluster";
}

export function ChartPane() {
  useLayoutEffect(() => {
    hasChartPane.value = true;
    return () => void (hasChartPane.value = false);
  }, []);
  // The transcript takes a part of the chart's frame.
  const hasTranscript = transcribed.value !== null && !isFirstScreen();
  const hadTranscript = useRef(false);
  useEffect(() => {
    if (hadTranscript.current !== hasTranscript) refit();
    hadTranscript.current = hasTranscript;
  }, [hasTranscript]);
  const current = chart.value;
  const picture = drawn.value;
  if (current === null) return <section class="pane chart-pane" aria-label="Statechart" />;
  const episode = replayed.value;
  const node = isFirstScreen() && episode === null ? openedNode.value : "";
  const viewport = (
    <div key="stage" class="stage">
      {isFirstScreen() && <NodePicture />}
      {node !== "" && <NodePane node={node} />}
      {episode?.kind !== "put" && node === "" && (
        <Viewport>{picture !== null && <Chart key={picture.place} drawing={picture.drawing} />}</Viewport>
      )}
      {hasTranscript && <Transcript />}
    </div>
  );
  if (episode !== null)
    return (
      <section
        class="pane chart-pane replaying"
        aria-label="Statechart"
        data-layout={picture?.layout}
        data-replay={episode.kind}
        onKeyDown={takeReplayKey}
      >
        <PlayerBar episode={episode}>{isFirstScreen() && episode.kind !== "put" && <ChartSwitch />}</PlayerBar>
        {viewport}
        <Narration episode={episode} />
      </section>
    );
  const trouble = toolProblem.value || (isHeatShown.value ? heatProblem.value : "");
  return (
    <section class="pane chart-pane" aria-label="Statechart" data-layout={picture?.layout}>
      <div class="toolbar">
        <Subject chart={current} />
        {isFirstScreen() ? <ChartSwitch /> : <Tools chart={current} />}
      </div>
      {viewport}
      {isTableShown.value && <ChartTable chart={current} />}
      {isHeatShown.value && <CellTable chart={current} />}
      <div class="toolbar">
        <LastTransition />
        {hasTokens.value && current.name === "exchange" && <LastBranches />}
        <PointedSource />
        <span class={trouble === "" ? "hint" : "problem"} role="status">
          {trouble || (picture === null ? "" : statusText(picture))}
        </span>
        {isDurable.value && childMachines.value.length > 0 && (
          <Choice
            label="Child machine"
            names={[childPrompt, ...childMachines.value.map((child) => child.name)]}
            chosen={childPrompt}
            choose={openMachine}
          />
        )}
        {isHeatShown.value && countsFile.value !== "" && <HeatSource />}
        {isFirstScreen() && <Tools chart={current} />}
      </div>
    </section>
  );
}

/** Selects the machine, and the owner of the shown actors. */
function Subject({
  chart: {
    name,
    definition: { id },
  },
}: {
  readonly chart: MachineChart;
}) {
  const inFile = workbench.value?.machines ?? [];
  if (!hasTokens.value)
    return (
      <div class="subject grow">
        {hasParent.value && (
          <button type="button" onClick={() => openMachine(null)}>
            ‹ Parent
          </button>
        )}
        {inFile.length > 1 ? (
          <Choice
            label="Machine"
            names={inFile}
            chosen={name}
            choose={(next) => void request({ type: "machine", name: next })}
          />
        ) : (
          <h2 class="cut">{isWorkbench.value || tests.value !== null ? name : id}</h2>
        )}
        <Trail />
      </div>
    );
  const { view: page } = route.value;
  const machines = charts.value.map((each) => each.name);
  return (
    <div class="subject grow">
      {page === "cluster" ? (
        <h2>
          <Term name="ensemble">Ensemble</Term>
        </h2>
      ) : (
        <Choice label="Machine" names={machines} chosen={name} choose={(machine) => go({ machine })} />
      )}
      {groups.value.some(Boolean) && !isOfClients.value && (
        <Choice label="Ensemble" names={groups.value} chosen={group.value} choose={(next) => go({ group: next })} />
      )}
      {page === "chart" && <Trail />}
      {page === "cluster" && <LeaderLine />}
    </div>
  );
}

/** Shows the common ancestors of the followed states, whose names may be off screen. */
function Trail() {
  const [first = [], ...others] = followed.value.map((path) => path.split("."));
  const end = first.findIndex((key, at) => others.some((keys) => keys[at] !== key));
  const text = (end === -1 ? first : first.slice(0, end)).map((key) => `› ${key}`).join(" ");
  return (
    <span class="hint cut" title={text}>
      {text}
    </span>
  );
}

function Tools({ chart: { definition } }: { readonly chart: MachineChart }) {
  // The overview of the first screen fits its frame, so search and zoom appear only once somebody has changed it.
  const isExplored = useRef(false);
  isExplored.current ||= chosenView.value !== undefined || !isUntouched.value;
  const hasCamera = isExplored.current || !isFirstScreen();
  const find = (field: HTMLInputElement): void => {
    const wanted = field.value.trim().toLowerCase();
    const matching = definition.states.filter(({ path }) => path.toLowerCase().includes(wanted));
    const state =
      matching.find(({ path, label }) => [path.toLowerCase(), label.toLowerCase()].includes(wanted)) ?? matching[0];
    toolProblem.value = state === undefined ? "No state has this name." : "";
    if (state === undefined) return;
    follow(wanted === "");
    if (wanted !== "") revealState(state.path);
  };
  return (
    <>
      {hasCamera && (
        <input
          type="search"
          class="find"
          aria-label="Find a state"
          placeholder="Find a state"
          onKeyDown={({ key, currentTarget }) => key === "Enter" && find(currentTarget)}
        />
      )}
      <div class="joined" role="group" aria-label="What is drawn">
        <button
          type="button"
          title="Top-level states. A cluster's charts show only their usual ways."
          aria-pressed={JSON.stringify(view.value) === JSON.stringify(overviewOf(definition, hasTokens.value))}
          onClick={() => chooseView(overviewOf(definition, hasTokens.value))}
        >
          Overview
        </button>
        <button
          type="button"
          title="All states and events"
          aria-pressed={view.value.hasLabels && view.value.collapsed.length === 0}
          onClick={() => chooseView(wholeView)}
        >
          Details
        </button>
      </div>
      {hasCamera && <Zoom />}
    </>
  );
}

function Zoom() {
  return (
    <div class="joined" role="group" aria-label="Zoom">
      <button
        type="button"
        aria-label="Zoom out"
        data-repeats
        title="Zoom out (-, or Ctrl and wheel)"
        onClick={() => zoomBy(1 / zoomStep)}
      >
        −
      </button>
      <button
        type="button"
        aria-label="Zoom in"
        data-repeats
        title="Zoom in (+, or Ctrl and wheel)"
        onClick={() => zoomBy(zoomStep)}
      >
        +
      </button>
      <button type="button" title="Show all of the chart, in as much detail as fits (0)" onClick={fit}>
        Fit
      </button>
      <button
        type="button"
        title="Keep the active state in sight (F)"
        aria-pressed={isFollowing.value}
        onClick={() => (isFollowing.value ? (isFollowing.value = false) : follow(true))}
      >
        Follow
      </button>
    </div>
  );
}

/** Says that the markers on the chart of the exchange are of the past. The text is empty while one runs. */
function exchangeText(): string {
  if (!hasTokens.value || chart.value?.name !== "exchange" || shown.value.length > lastRuns.value.length) return "";
  if (runningActors.value.kind !== "current") return runningActors.value.why;
  if (chronicle.value.kind !== "current") return chronicle.value.why;
  const [last] = lastRuns.value;
  if (last === undefined)
    return `No exchange of ${group.value} runs, and the inspector knows of no earlier one. One follows each election and each lost disk.`;
  const { repair } = chronicle.value.value;
  const step = repair ?? last.lastStep;
  const fetched = repair === undefined ? "no further key" : countText(copiedKeys(repair), "key");
  return `None runs now. The last ${repair ? "repair" : "run"}, of ${step.record.node} at ${clockText(step.time)}, fetched ${fetched}.`;
}

/** Shows the branches of the running exchange, or else of the last repair. */
function LastBranches() {
  const running = shown.value.find((one) => !lastRuns.value.some(({ node }) => node === one.node));
  const context = running?.context ?? lastKnown(chronicle.value)?.repair?.record.context;
  return context === undefined ? null : <Branches context={context} />;
}

function LastTransition() {
  const entry = lastMove.value;
  const purpose = hasTokens.value && purposeOf(hoveredState.value ?? "");
  const exchange = hoveredState.value === null && exchangeText();
  if (exchange)
    return (
      <p class="grow hint purpose" data-last-run={lastRuns.value[0]?.node ?? ""}>
        {exchange}
      </p>
    );
  if (purpose && (hoveredState.value !== null || entry === null)) return <p class="grow hint purpose">{purpose}</p>;
  if (entry?.record.kind !== "step")
    return (
      <p class="grow cut hint">{`Drag to move. Ctrl and wheel zoom.${isWorkbench.value ? " Click a state for its source." : ""}`}</p>
    );
  const cause = `${eventText(entry)}${guardText(entry)}`;
  return (
    <p class="grow cut last-transition" data-last-transition title={`Last transition: ${wayText(entry)}, ${cause}`}>
      {hasTokens.value && <Badge name={entry.record.node} />} <strong>{wayText(entry)}</strong> <code>{cause}</code>
    </p>
  );
}

function HeatSource() {
  return (
    <select
      data-heat-source
      aria-label="Seen where"
      value={heatSource.value}
      onChange={(event) => chooseHeat(event.currentTarget.value === "file" ? "file" : "here")}
    >
      <option value="file">{`seen in ${countsFile.value}`}</option>
      <option value="here">seen by this inspector</option>
    </select>
  );
}
