/** Which chart is shown, and which actors are on it. */
import { computed, effect } from "@preact/signals";
import type { EnsembleSize } from "#protocol/consensus/size";
import { groupOf, nameOf, usersFirst } from "../../history/active-state.ts";
import { placementCommand, type PlacementView } from "../../cluster/placement-view.ts";
import { lastKnown } from "../../history/known.ts";
import { LineText } from "../../history/line-text.ts";
import type { ActorNow, LogEntry, MachineChart } from "../../history/stream.ts";
import { command } from "./connection.ts";
import { steady } from "../widgets/memo.ts";
import { charts, chronicled, departed, hello, isCutOff, knowledge, nodes, world, phase } from "./model.ts";
import { go, route } from "./route.ts";
import { notShards, storeNameOf } from "./shards.ts";
import { isTask } from "../../application/task-chart.ts";
import { played, tests } from "../application/tests.ts";
import { isWorkbench, simulated } from "../workbench/workbench.ts";
import { durableActor, durableChart } from "../durable/durable-state.ts";
import { members, surveyedEnsembles } from "./members.ts";
import { reads } from "./reads.ts";
import { replayed, scene, scenes, transcribedMachine } from "../replay/replay.ts";

export const cluster = computed(() => hello.value.cluster);

/** Whether the page shows an application's machines instead of a cluster. */
export const isProgram = computed(() => hello.value.cluster === "");

/** Whether the chart is that of a kind of durable actor. */
export const isDurable = computed(() => !isProgram.value && route.value.view === "actors");

/** Several actors share a chart only in a cluster. */
export const hasTokens = computed(() => !isProgram.value && !isDurable.value && tests.value === null);

/** The tasks of an application are left out, because they have no chart of their own. */
export const actors = computed(() =>
  [...world.value.actors.values(), ...departed.value.actors].filter((actor) => !isTask(actor)),
);

/** For an application: the actor that the address names, or the first if it names none. No other replaces one that has ended. */
export const chosenActor = computed(() => {
  const wanted = route.value.node;
  return simulated.value ?? actors.value.find(({ actor }) => wanted === null || nameOf(actor) === wanted);
});

/** These charts run in clients, so the page has only the leader's view of them. */
const clientMachines = ["lock", "candidate", "session"];

/** The machines between which the first screen switches. */
export const mainMachines = ["peer", "exchange", "manager"];

export const chart = computed<MachineChart | null>(() => {
  const named = (wanted: string | null | undefined) => charts.value.find(({ name }) => name === wanted);
  if (replayed.value !== null && !isDurable.value) return named(replayed.value.end.record.machine) ?? null;
  if (isWorkbench.value) return charts.value[0] ?? null;
  if (isProgram.value) return named(chosenActor.value?.machine) ?? null;
  if (isDurable.value) return durableChart.value;
  const { view, machine } = route.value;
  const first = transcribedMachine.value ?? mainMachines.find((name) => name === machine) ?? "peer";
  return named(view === "cluster" ? first : machine) ?? charts.value[0] ?? null;
});

export const isOfClients = computed(() => hasTokens.value && clientMachines.includes(chart.value?.name ?? ""));

function groupsOf(wanted: string | undefined): string[] {
  return [
    ...new Set(actors.value.filter(({ machine }) => machine === wanted).map(({ actor }) => groupOf(actor))),
  ].sort();
}

const everListed = new Set<string>();

/** Adds the chosen name to the owners of a machine if it has ever been one, so that its end does not change the selection. */
function withChosen(machine: string, names: readonly string[]): string[] {
  for (const name of names) everListed.add(`${machine} ${name}`);
  const wanted = route.value.group;
  return [...new Set(wanted !== null && everListed.has(`${machine} ${wanted}`) ? [...names, wanted] : names)];
}

export const ensembles = steady(() => usersFirst(withChosen("peer", [...members.value.keys()])));

/** A change of this value calls for a new survey. */
const answering = steady(() => [groupsOf("peer"), knowledge.value.members.size]);

effect(() => {
  reads(answering.value, nodes.value);
  if (phase.value !== "open" || !hello.value.commands.includes(placementCommand)) return;
  void command(placementCommand, {}).then(({ ok, result }) => {
    if (!ok) return;
    const view = result as unknown as PlacementView;
    notShards.value = view.notShards;
    surveyedEnsembles.value = view.silent;
  });
});

/** The store that the address names, whether it exists or not. Without one, it is the first. */
export const store = computed(() => storeNameOf(route.value.group ?? ensembles.value[0] ?? ""));

/** The names that hold keys: the ensembles, with each keyspace in place of its shards. */
export const stores = steady(() => [...new Set([...ensembles.value.map(storeNameOf), store.value])].filter(Boolean));

// A view that can write keeps its default in the address, so that no change of the cluster changes the target.
effect(() => {
  const { view, group: chosen } = route.value;
  if ((view === "keys" || view === "actors") && chosen === null && store.value !== "") go({ group: store.value }, true);
});

/** Whether the address names an owner that holds no keys, such as the node of a `liveness` chart. */
export const hasOtherOwner = computed(() => {
  const wanted = route.value.group ?? "";
  return (
    ["chart", "log"].includes(route.value.view) &&
    !ensembles.value.some((name) => [name, storeNameOf(name)].includes(wanted))
  );
});

/** The owners of the chosen machine's actors: ensembles, peers or nodes. Actors without an owner have an empty name. */
export const groups = steady(() => {
  const machine = chart.value?.name ?? "";
  // An exchange is over before anybody looks, so its owners are the ensembles whether one runs or not.
  return isOfClients.value || machine === "peer" || machine === "exchange" || route.value.view === "cluster"
    ? ensembles.value
    : withChosen(machine, groupsOf(machine)).sort();
});

/** Returns the name that the address has, or else the first shard of the keyspace that it has, or else the first name. */
function chosenAmong(names: readonly string[]): string {
  const wanted = route.value.group;
  if (wanted !== null && names.includes(wanted)) return wanted;
  return names.find((name) => storeNameOf(name) === wanted) ?? names[0] ?? wanted ?? "";
}

export const group = computed(() => chosenAmong(groups.value));

/** The owner of the chart's actors. The first screen chooses an ensemble even for a chart that belongs to nodes. */
export const chartGroup = computed(() =>
  route.value.view === "cluster" && !["peer", "exchange"].includes(chart.value?.name ?? "") ? "" : group.value,
);

/** Unlike `group`, this is an ensemble whichever machine is chosen. */
export const chosenEnsemble = computed(() => chosenAmong(ensembles.value));

/** The known leaders. For an ensemble that is not listed here, `knowledge` tells whether it has none. */
export const leaders = computed(() => knowledge.value.leaders);

/** The ensembles that hold the keys of the chosen one's store: all shards of a keyspace. */
export const storeEnsembles = steady(() => {
  const own = ensembles.value.filter((name) => storeNameOf(name) === storeNameOf(chosenEnsemble.value));
  return own.length > 0 ? own : [chosenEnsemble.value];
});

export const locks = steady(() => knowledge.value.locks(storeEnsembles.value));

/** The size that the ensemble's leader has reported last, or undefined. */
export function sizeOf(ensemble: string): EnsembleSize | undefined {
  const leader = nameOf(leaders.value.get(ensemble)?.actor ?? "");
  const { keys, tombstones, bytes } = world.value.actors.get(`size:${leader}`)?.context ?? {};
  const isComplete = typeof keys === "number" && typeof tombstones === "number" && typeof bytes === "number";
  return isComplete ? { keys, tombstones, bytes } : undefined;
}

/** The lock that the address names, or the first if it names none that the chart can show. No other replaces a released one. */
export const chosenLock = computed(() => {
  const fits = (kind: string): boolean => kind === "election" || chart.value?.name !== "candidate";
  const [wanted, wantedKind] = /^(\w+) .*/s.exec(route.value.node ?? "") ?? [];
  return ("locks" in locks.value ? locks.value.locks : []).find(({ kind, name }) =>
    wantedKind !== undefined && fits(wantedKind) ? `${kind} ${name}` === wanted : fits(kind),
  );
});

/** The claims for the chosen lock, its candidates, or their sessions. */
function clientActors(machine: string): ActorNow[] {
  const { holders = [], queue = [] } = chosenLock.value ?? {};
  const placed = (sessions: Iterable<string>, state: string): ActorNow[] =>
    [...sessions].map((name) => ({
      actor: name,
      machine,
      node: name.slice(0, 3),
      at: [state],
      context: {},
      lastMove: null,
      lastStep: null,
    }));
  if (machine === "session") return placed(new Set([...holders, ...queue]), "alive");
  if (machine === "candidate") return [...placed(holders, "leading"), ...placed(queue, "campaigning")];
  return [...placed(holders, "held"), ...placed(queue, "claiming.waiting")];
}

/** The actors of a cluster that run the chosen machine. */
export const runningActors = computed(() => knowledge.value.actorsOf(chart.value?.name ?? "", chartGroup.value));
const running = computed(() => lastKnown(runningActors.value) ?? []);

const exchanges = computed(() => {
  const isShown = hasTokens.value && chart.value?.name === "exchange" && replayed.value === null && !isCutOff.value;
  return isShown && chronicled.value?.ensemble === group.value ? chronicled.value.runs : [];
});

/** On the chart of the exchange, the last run of each node that runs none now. The newest comes first. */
export const lastRuns = computed(() =>
  exchanges.value.filter(({ node }) => !running.value.some((one) => one.node === node)),
);

/** The actors on the shown chart. */
export const shown = computed<readonly ActorNow[]>(() => {
  if (scene.value !== undefined) return scene.value.actors;
  if (played.value !== null) return [played.value];
  if (isProgram.value) return chosenActor.value === undefined ? [] : [chosenActor.value];
  if (isDurable.value) return durableActor.value === null ? [] : [durableActor.value];
  const name = chart.value?.name ?? "";
  if (isOfClients.value) return clientActors(name);
  if (route.value.view === "cluster" && !mainMachines.includes(name)) return scenes.value.at(-1)?.actors ?? [];
  return [...running.value, ...lastRuns.value].sort((a, b) => (a.actor < b.actor ? -1 : 1));
});

/** The state of each shown actor. Heartbeats do not change this value. */
export const places = steady(() => shown.value.map(({ node, at }) => ({ node, at })));

/** The step whose arrow stays marked until the next. In a cluster only moves between top-level states count. */
export const lastMove = computed(() =>
  shown.value
    .map((actor) => (hasTokens.value ? actor.lastMove : actor.lastStep))
    .reduce<LogEntry | null>((a, b) => ((b?.serial ?? -1) > (a?.serial ?? -1) ? b : a), null),
);

export const lastTaken = steady(() => lastMove.value?.record.transitions ?? []);

const transitions = computed(() => new LineText(charts.value));

export const findTransition = (machine: string, id: string) => transitions.value.transition(machine, id);

/** Says what a state of the shown chart is for. The text is empty if the chart does not tell. */
export function purposeOf(path: string): string {
  const purpose = chart.value?.purposes?.[path];
  if (typeof purpose === "string") return purpose;
  return chart.value?.definition.states.find((state) => state.path === path)?.description ?? "";
}
