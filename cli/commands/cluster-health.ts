/** `quorate cluster health`: the problems in a cluster's status, one in each line. */
import type { Command } from "commander";
import type { ClusterStatus, EnsembleStatus } from "#machines/protocol/public-types";
import { CommandEnded, exitCodes, type Terminal, toJson } from "../output.ts";
import { type Connect, type TargetOptions, withClient, within, withTargetOptions } from "../target.ts";
import { showText } from "../value-text.ts";

export interface Problem {
  readonly kind: "not-enabled" | "node-down" | "no-leader" | "member-down" | "member-not-ready" | "members-changing";
  readonly node?: string;
  readonly ensemble?: string;
  readonly message: string;
}

export function addClusterHealth(cluster: Command, terminal: Terminal, connect: Connect): void {
  withTargetOptions(cluster.command("health"))
    .description("print a line for each problem; the exit code is 0 only if there is none")
    .addHelpText("after", "\nExamples:\n  quorate cluster health\n  quorate cluster health --json\n")
    .action(async (options: TargetOptions) => {
      const status = await withClient(connect, options, terminal.env, (client) =>
        client.status(within(options.timeout)),
      );
      const problems = problemsOf(status);
      const healthy = problems.length === 0;
      if (options.json === true) terminal.out(`${toJson({ healthy, problems })}\n`);
      else terminal.out(healthy ? "healthy\n" : problems.map(({ message }) => `${showText(message)}\n`).join(""));
      if (!healthy) throw new CommandEnded(exitCodes.failed);
    });
}

export function problemsOf({ cluster, enabled, nodes, versions, ensembles }: ClusterStatus): Problem[] {
  if (!enabled) return [{ kind: "not-enabled", message: `cluster ${cluster} is not enabled` }];
  const down = nodes.filter((node) => !Object.hasOwn(versions, node));
  return [
    ...down.map((node): Problem => ({ kind: "node-down", node, message: `node ${node} does not answer` })),
    ...Object.entries(ensembles).flatMap(([name, status]) => ensembleProblems(name, status, down)),
  ];
}

/** The members on a node that is down get no lines of their own, because one node can have thousands. */
function ensembleProblems(
  ensemble: string,
  { leader, views, peers }: EnsembleStatus,
  down: readonly string[],
): Problem[] {
  const problems: Problem[] = [];
  const add = (kind: Problem["kind"], text: string, node?: string): void =>
    void problems.push({
      kind,
      ensemble,
      ...(node === undefined ? {} : { node }),
      message: `ensemble ${ensemble} ${text}`,
    });
  if (leader === null) add("no-leader", "has no leader");
  if (views.length > 1) add("members-changing", "is changing its members");
  for (const { node, state, trusted } of peers) {
    if (down.includes(node)) continue;
    if (state === "offline") add("member-down", `has a member on ${node} that does not answer`, node);
    else if (leader === null || views.length > 1) continue;
    else if (!/^(?:leading|following)/.test(state))
      add("member-not-ready", `has a member on ${node} that does not follow the leader (${state})`, node);
    else if (!trusted) add("member-not-ready", `has a member on ${node} that does not have all data yet`, node);
  }
  return problems;
}
