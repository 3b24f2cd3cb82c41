/** `quorate cluster place`, `plan`, `pause` and `resume`, and the part of `status` about placement. */
import { setTimeout as sleep } from "node:timers/promises";
import { Option } from "commander";
import { QuorateError } from "#common/errors";
import { shardsOf } from "#protocol/cluster/keyspace";
import { maxReplicas } from "#protocol/cluster/placement";
import { nodeLoads } from "#services/client/placement-status";
import { internalsOf } from "#services/cluster/client-internals";
import type { ClusterPlan } from "#services/cluster/placement/plan";
import { showText } from "#services/rpc/values/value-text";
import type { ClusterStatus, MoveStatus, QuorateClient } from "#services/types/public-types";
import { wholeNumber } from "../input/parse.ts";
import { within } from "../input/target.ts";
import { copiedShare, warnOfLostMajority } from "../terminal/copy-progress.ts";
import { table, type Terminal } from "../terminal/output.ts";
import { Progress } from "../terminal/progress-bar.ts";
import { type ClusterCommand, type ClusterFlags, done } from "./cluster-command.ts";

const pollMs = 250;

export function replicasOption(): Option {
  return new Option("--replicas <count>", "the number of replicas, on nodes that the cluster chooses").argParser(
    wholeNumber(1, maxReplicas),
  );
}

/** A majority of an even number is as large as that of the next odd one. */
export function warnOfEvenCount(terminal: Terminal, replicas = 1): void {
  if (replicas % 2 === 0)
    terminal.err(`warning: ${replicas} replicas stay available through no more failures than ${replicas - 1}\n`);
}

export const placementCommands: readonly ClusterCommand[] = [
  {
    name: "place",
    does: "let the cluster choose an ensemble's members, and wait until it has that many. The default timeout begins again as long as data moves",
    takes: [["ensemble", "its name, or that of a keyspace for all its shards"]],
    shape: (command) => command.addOption(replicasOption().makeOptionMandatory()),
    isLong: true,
    example: "quorate cluster place accounts --replicas 3",
    run: async (client, [ensemble = ""], options, terminal) => {
      const { replicas = 0, givenTimeout } = options;
      await client.admin.place(ensemble, { replicas }, within(givenTimeout));
      warnOfEvenCount(terminal, replicas);
      const names = shardsOf(ensemble, (await client.status(within(givenTimeout))).keyspaces) ?? [ensemble];
      const progress = new Progress(terminal, options);
      let isWhole = true;
      for (const name of names) isWhole &&= await progress.during(() => untilWhole(client, name, options, progress));
      const count = `${replicas} ${replicas === 1 ? "replica" : "replicas"}`;
      return done(
        `${ensemble} is placed, and ${isWhole ? `has ${count}` : `gets ${count} after quorate cluster resume`}`,
      );
    },
  },
  {
    name: "plan",
    does: "show the moves of replicas and leaders that the cluster is making, and will make",
    takes: [],
    example: "quorate cluster plan",
    run: async (client, _, { timeout, json }, terminal) => {
      const plan = await internalsOf(client.admin).plan(within(timeout));
      if (json !== true && plan.running.length + plan.moves.length === 0) {
        const [problem] = (await client.health(within(timeout))).problems;
        if (problem !== undefined)
          terminal.err(
            `warning: the cluster is not healthy (${showText(problem.message)}): see quorate cluster health\n`,
          );
      }
      return { data: plan, words: showPlan(plan) };
    },
  },
  {
    name: "pause",
    does: "start no move of a replica or a leader until resume, for maintenance",
    takes: [],
    example: "quorate cluster pause",
    run: async (client, _, { timeout }) => {
      await internalsOf(client.admin).setPaused(true, within(timeout));
      return done("no move starts until quorate cluster resume; running ones go on");
    },
  },
  {
    name: "resume",
    does: "let the cluster move replicas and leaders again",
    takes: [],
    example: "quorate cluster resume",
    run: async (client, _, { timeout }) => {
      await internalsOf(client.admin).setPaused(false, within(timeout));
      return done("the cluster moves replicas and leaders again");
    },
  },
];

/**
 * Waits until the ensemble has the wanted number of members.
 * @returns false if it cannot get them, because moves are paused.
 * @throws QuorateError TIMEOUT
 */
async function untilWhole(
  client: QuorateClient,
  name: string,
  { replicas, timeout = 0, givenTimeout }: ClusterFlags,
  progress: Progress,
): Promise<boolean> {
  progress.begin(`placing ${name}`);
  let seen = "";
  let sinceMs = performance.now();
  for (;;) {
    const { ensembles, moves = [], paused, health } = await client.status();
    const ensemble = ensembles[name];
    if (ensemble === undefined) throw new QuorateError("NO_SUCH_ENSEMBLE", `ensemble ${name} was deleted meanwhile`);
    const { leader, views, peers } = ensemble;
    if (leader !== null && views.length === 1 && views[0]?.length === replicas) return true;
    if (paused === true && !moves.some((move) => move.ensemble === name)) return false;
    // The moves of other ensembles count as progress, because this one may be waiting for its turn.
    const now = JSON.stringify([moves, views, peers.map(({ trusted, size }) => trusted || size?.bytes)]);
    if (now !== seen && givenTimeout === undefined) [seen, sinceMs] = [now, performance.now()];
    if (performance.now() - sinceMs >= timeout) {
      const problems = health?.problems ?? [];
      const cause = problems.find((problem) => problem.ensemble === name) ?? problems[0];
      const message = `${name} is placed, but does not have ${replicas} replicas yet; the cluster goes on trying`;
      throw new QuorateError("TIMEOUT", cause === undefined ? message : `${message} (${cause.message})`);
    }
    warnOfLostMajority(progress, [[name, ensemble]]);
    progress.show(copiedShare(ensemble));
    await sleep(pollMs);
  }
}

function moveRow({ ensemble, add, remove, reason }: MoveStatus): string[] {
  return [ensemble, remove ?? "-", add ?? "-", reason];
}

function showPlan({ paused, running, moves, handovers, more, down, leaderless, warnings = [] }: ClusterPlan): string {
  const rows = [
    ...running.map((move) => [...moveRow(move), "running"]),
    ...moves.map((move) => [...moveRow(move), ""]),
    ...handovers.map(({ ensemble, from, to }) => [ensemble, from, to, "leader", ""]),
  ];
  const notes = [
    ...(rows.length === 0
      ? [warnings.length + leaderless.length > 0 ? "Nothing can move now." : "Nothing can or needs to move now."]
      : []),
    ...(more > 0 ? [`${more} more are planned.`] : []),
    ...down.map(({ node, replaceInMs }) =>
      replaceInMs > 0
        ? `${node} is down. It may be replaced in ${Math.ceil(replaceInMs / 1000)} s.`
        : `${node} is down, and is replaced where that is possible. If it is gone for good, call quorate cluster remove ${node}.`,
    ),
    ...leaderless.map((name) => `${name} cannot move, because it has no leader: see quorate cluster health.`),
    ...warnings.map(({ message }) => `warning: ${message}.`),
    ...(paused ? ["No move starts until quorate cluster resume."] : []),
  ];
  const head = rows.length === 0 ? "" : table([["ENSEMBLE", "FROM", "TO", "REASON", ""], ...rows]);
  return head + notes.map((note) => `${note}\n`).join("");
}

/** Shows the nodes with their loads, and the running moves. A cluster with pinned ensembles and no zones has neither. */
export function showPlacement(status: ClusterStatus): string {
  const { ensembles, zones, moves = [] } = status;
  const placed = Object.values(ensembles).filter((ensemble) => ensemble.placed === true);
  // The root ensemble is always placed.
  if (zones === undefined && placed.length < 2) return "";
  const loads = nodeLoads(status).map(({ node, zone, replicas, leaders }) => [
    node,
    zone || "-",
    `${replicas}`,
    `${leaders}`,
  ]);
  const rows = moves.map((move) => [
    ...moveRow(move),
    move.copied === undefined ? "-" : `${Math.floor(move.copied * 100)} %`,
  ]);
  const moving = rows.length === 0 ? "" : `\n${table([["MOVING", "FROM", "TO", "REASON", "COPIED"], ...rows])}`;
  return `\n${table([["NODE", "ZONE", "REPLICAS", "LEADERS"], ...loads])}${moving}`;
}
