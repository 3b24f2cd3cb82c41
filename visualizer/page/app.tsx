/** The page's layout: the header, the chosen view, the side panes and the timeline. */
import { effect, signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { ActorList, Failures, NoActors } from "./application/actor-panes.tsx";
import { ContextPane } from "./application/context-pane.tsx";
import { SendPane } from "./application/send-pane.tsx";
import { ChartPane } from "./chart/chart-pane.tsx";
import { ChartTools } from "./chart/chart-tools.tsx";
import { ControlsPane } from "./cluster/controls-pane.tsx";
import { DetailPane } from "./history/detail-pane.tsx";
import { DurablePane } from "./durable/durable-pane.tsx";
import { Overview } from "./cluster/overview.tsx";
import { GridPane } from "./cluster/grid-pane.tsx";
import { KeysPane } from "./store/keys-pane.tsx";
import { LockList } from "./store/lock-list.tsx";
import { LogPane } from "./history/log-pane.tsx";
import {
  hello,
  isCutOff,
  isLive,
  isSettled,
  link,
  nodeCondition,
  nodes,
  pastProblem,
  phase,
  presentFaults,
  world,
} from "./state/model.ts";
import { nodeNames } from "./state/members.ts";
import { actors, chart, chosenActor, cluster, hasOtherOwner, isProgram } from "./state/selection.ts";
import { PeerList } from "./cluster/peer-list.tsx";
import { PlacementPanes } from "./cluster/placement-panes.tsx";
import { type PageView, views } from "../history/address.ts";
import { go, route } from "./state/route.ts";
import { SequencePane } from "./history/sequence-pane.tsx";
import { tests } from "./application/tests.ts";
import { TestsPane } from "./application/tests-pane.tsx";
import { Timeline } from "./history/timeline.tsx";
import { WhyPane } from "./cluster/why-pane.tsx";
import { isWorkbench, workbench } from "./workbench/workbench.ts";
import { WorkbenchPanes } from "./workbench/workbench-panes.tsx";
import { EpisodeList } from "./replay/episode-list.tsx";
import { replayed } from "./replay/replay.ts";
import { Transcript } from "./replay/transcript.tsx";
import { TryPane } from "./replay/try-pane.tsx";
import { CopiedNotice, CopyLink } from "./widgets/copy-link.tsx";
import { Menu } from "./widgets/menu.tsx";
import { SideHandle } from "./widgets/side-handle.tsx";

/** The chart renders first. Once the connection has opened or failed, the other panes follow, a few in each frame. */
const stage = signal(0);
const lastStage = 3;
effect(() => {
  const next = stage.value + 1;
  if (phase.value !== "connecting" && next <= lastStage) requestAnimationFrame(() => (stage.value = next));
});

/** An empty element of the class `space` keeps the place, so that the chart does not jump. */
function Later({
  at = 1,
  space,
  children,
}: {
  readonly at?: number;
  readonly space?: string;
  readonly children: ComponentChildren;
}) {
  return stage.value >= at ? children : <div class={space} />;
}

function Side({ children }: { readonly children: ComponentChildren }) {
  return <div class="side">{stage.value >= 2 && children}</div>;
}

export function App() {
  if (tests.value !== null) return <TestsApp />;
  if (isWorkbench.value) return <WorkbenchApp />;
  const isCluster = !isProgram.value;
  return (
    <>
      <header class="top">
        <Title />
        <Views names={isCluster ? views : ["chart", "sequence"]} />
        <span class="grow" />
        {isCluster && <Nodes />}
        <Tools hasRecording />
        <Connection />
      </header>
      <Notice />
      {!isCluster && <Failures />}
      {isProgram.value ? (
        <Application />
      ) : (
        <main class={`panes view-${route.value.view}${hasButtons() ? " has-buttons" : ""}`}>
          {viewOf(route.value.view)}
          {!["actors", "locks"].includes(route.value.view) && <SideHandle />}
        </main>
      )}
      <Later at={lastStage} space="timeline">
        <Timeline />
      </Later>
    </>
  );
}

function hasButtons(): boolean {
  return route.value.view === "cluster" && hello.value.commands.includes("sample.keys");
}

function Views({ names }: { readonly names: readonly PageView[] }) {
  const current = !isProgram.value || names.includes(route.value.view) ? route.value.view : names[0];
  return (
    <nav class="views" aria-label="Views">
      {names.map((view) => (
        <button
          key={view}
          type="button"
          aria-current={view === current ? "page" : undefined}
          data-view={view}
          onClick={() =>
            go({
              view,
              ...(!keepsSubject(route.value.view, view) && { machine: null, node: null }),
              ...(hasOtherOwner.value && { group: null }),
            })
          }
        >
          {viewNames[view]}
        </button>
      ))}
    </nav>
  );
}

/** In the view of actors, the machine and the node of the route mean something else. */
function keepsSubject(from: PageView, to: PageView): boolean {
  return from !== "actors" && to !== "actors";
}

function Application() {
  const isThere = chart.value !== null;
  return (
    <main class="panes view-application">
      {route.value.view === "sequence" ? <SequencePane /> : isThere ? <ChartPane /> : <NoActors />}
      <Side>
        {actors.value.length > 0 && <ActorList />}
        {isThere && <SendPane key={chosenActor.value?.actor} />}
        {isLive.value ? <ContextPane /> : <DetailPane />}
      </Side>
      <Later at={2}>
        <LogPane />
      </Later>
      <SideHandle />
    </main>
  );
}

/** The layout for planned tests, which has a chart and its tests but no cluster. */
function TestsApp() {
  return (
    <>
      <header class="top">
        <Title />
        <span class="grow" />
        <Tools />
        <Connection />
      </header>
      <Notice />
      <main class="panes view-tests">
        <ChartPane />
        <div class="side">
          <TestsPane />
        </div>
        <SideHandle />
      </main>
    </>
  );
}

function WorkbenchApp() {
  return (
    <>
      <header class="top">
        <Title />
        <span class="grow" />
        <Tools />
        <Connection />
      </header>
      <Notice />
      {workbench.value !== null && <WorkbenchPanes view={workbench.value} />}
    </>
  );
}

/** The one menu of exports and other rare tools. */
function Tools({ hasRecording = false }: { readonly hasRecording?: boolean }) {
  return (
    <>
      {/* Whoever looks into the past has found something worth keeping. */}
      {hasRecording && !isLive.value && <SaveRecording look="link" />}
      <Menu name="Tools" button={{ class: "tools", children: "Tools" }}>
        <CopyLink />
        {hasRecording && <SaveRecording />}
        <ChartTools />
      </Menu>
      <CopiedNotice />
    </>
  );
}

function SaveRecording({ look }: { readonly look?: string }) {
  return (
    <a class={look} href="/recording.ndjson" download>
      Save recording
    </a>
  );
}

function Title() {
  return (
    <h1>
      <span class="brand">Quorate</span>{" "}
      <span class="cluster">{workbench.value?.file ?? (cluster.value || "inspector")}</span>
    </h1>
  );
}

const viewNames: Readonly<Record<PageView, string>> = {
  cluster: "Cluster",
  nodes: "Nodes",
  chart: "Chart",
  sequence: "Sequence",
  log: "Log",
  why: "Why",
  keys: "Keys",
  locks: "Locks",
  actors: "Actors",
  controls: "Controls",
};

function viewOf(view: PageView): ComponentChildren {
  switch (view) {
    case "cluster":
      return (
        <>
          <Later space="glance">
            <Overview />
          </Later>
          <ChartPane />
          <Side>
            {hasButtons() && <TryPane />}
            <Transcript />
            <EpisodeList />
            <GridPane />
          </Side>
        </>
      );
    case "nodes":
      return (
        <Later>
          <PlacementPanes />
        </Later>
      );
    case "chart":
      return (
        <>
          <ChartPane />
          <Side>
            <PeerList />
            <DetailPane />
            <LogPane />
          </Side>
        </>
      );
    case "sequence":
      return <WithDetail main={<SequencePane />} />;
    case "log":
      return (
        <WithDetail
          main={
            <div class="side log-and-chart">
              <LogPane />
              {!isLive.value && <ChartPane />}
            </div>
          }
        />
      );
    case "why":
      return <WithDetail main={<WhyPane />} />;
    case "keys":
      return (
        <Later>
          <KeysPane />
        </Later>
      );
    case "locks":
      return (
        <Later>
          <LockList />
        </Later>
      );
    case "actors":
      return <DurablePane />;
    case "controls":
      return (
        <>
          <Later>
            <ControlsPane />
          </Later>
          <Side>
            <PeerList />
            <LogPane />
          </Side>
        </>
      );
  }
}

function WithDetail({ main }: { readonly main: ComponentChildren }) {
  return (
    <>
      <Later>{main}</Later>
      <Side>
        <PeerList />
        <DetailPane />
      </Side>
    </>
  );
}

/** Of a larger cluster, the header names only the first nodes that are not live. */
const maxNamedNodes = 3;

function Nodes() {
  // Without its inspector, the page knows nothing about the nodes.
  if (phase.value !== "open" || isCutOff.value) return null;
  // A member that was down before the inspector started has never reported.
  const all = nodeNames.value.map((node) => ({ node, state: nodeCondition(node) }));
  const list = all.length > maxNamedNodes ? all.filter(({ state }) => state !== "live") : all;
  const unnamed = list.slice(maxNamedNodes).map(({ node, state }) => `${node}: ${state}`);
  return (
    <ul class="nodes" aria-label="Nodes">
      {list.length < all.length && <li>{`${all.length - list.length} nodes live`}</li>}
      {list.slice(0, maxNamedNodes).map(({ node, state }) => (
        <li key={node} class={state === "live" ? "node live" : "node gone"} data-node={node} data-node-state={state}>
          <span class="dot" aria-hidden="true" />
          {`${node}: ${state}`}
        </li>
      ))}
      {unnamed.length > 0 && <li class="node gone" title={unnamed.join(", ")}>{`+${unnamed.length}`}</li>}
    </ul>
  );
}

const phaseText = {
  connecting: "connecting",
  open: "live",
  unreachable: "not connected",
  refused: "key refused",
  full: "too many pages",
  outdated: "page outdated",
} as const;

function Connection() {
  const isStale = phase.value === "open" && link.value !== "connected";
  const text = hello.value.mode === "recording" && phase.value === "open" ? "recording" : phaseText[phase.value];
  return (
    <p class={`connection ${isStale ? "stale" : phase.value}`} role="status" data-connection={phase.value}>
      <span class="lamp" aria-hidden="true" />
      {isStale
        ? "NATS lost"
        : phase.value === "open" && replayed.value !== null
          ? "replay"
          : text === "live" && !isLive.value
            ? "paused"
            : text}
    </p>
  );
}

/** Shows the current problem and its remedy, if there is one. */
function Notice() {
  const text = noticeText() ?? pastProblem.value;
  return text === "" ? null : (
    <p class="notice" role="alert" data-notice>
      {text}
    </p>
  );
}

function noticeText(): string | null {
  switch (phase.value) {
    case "unreachable":
      if (isProgram.value && actors.value.length > 0)
        return "The inspector does not answer, so this is the last state that it sent. If it was stopped, start it again and open the address that it prints.";
      return "The inspector does not answer. If it was stopped, start it again and open the address that it prints. Trying again every two seconds.";
    case "refused":
      return "This page's key is from an earlier start of the inspector. Open the address that it printed last.";
    case "full":
      return "As many pages as the inspector serves are open already. Close one of them, then reload this page.";
    case "outdated":
      return "The inspector is of another version than this page. Reload the page.";
    case "connecting":
      return null;
    case "open":
      break;
  }
  if (hello.value.mode === "live" && isProgram.value && actors.value.length > 0 && world.value.actors.size === 0)
    return "No actor is connected. This is the last state that the application sent.";
  if (hello.value.mode === "recording" || isProgram.value) return null;
  if (link.value !== "connected") {
    return "The inspector has lost its connection to NATS, so the state of the nodes is not known. If quorate up or npm start has started nats-server, stop that command and start it again, which keeps the data. Otherwise the inspector reconnects when the server is back.";
  }
  const live = [...nodes.value.values()].filter((node) => node.state === "live");
  if (live.length > 0 || !isSettled.value || !isLive.value) return null;
  const remedy =
    presentFaults.value.dead.length + presentFaults.value.paused.length > 0
      ? 'Press "Heal everything" under Cluster.'
      : `Start one (quorate up, or quorate node --cluster ${cluster.value}) on the same NATS server; it appears here by itself.`;
  const age = nodeNames.value.length > 0 ? " The ensembles and elections shown are the last known ones." : "";
  return `No node of cluster "${cluster.value}" answers. ${remedy}${age}`;
}
