/** A comment in a command block is a step that the operator does by hand, or a signal to wait for. This file gives each wording its meaning. */
import { eventually } from "#test/support/cluster";
import type { Ledger } from "./ledger.ts";
import { forNode } from "./pages.ts";
import { endOf, type Job, printed } from "./shell.ts";

/** What the comments need of a site. */
export interface Controls {
  readonly ledger: Ledger;
  runLines(lines: readonly string[]): Promise<void>;
  node(name: string): Job;
  stop(...nodes: readonly string[]): Promise<void>;
  expectEnd(job: Job): void;
  install(version: string): void;
  startClients(): Promise<void>;
  newestServer(): Job;
  readonly servers: readonly Job[];
  stopOldServer(): Promise<void>;
  useLoginsOf(file: string): void;
}

/** @param found the groups of the pattern. @param before the lines of the block above the comment. */
type Action = (site: Controls, found: readonly string[], before: readonly string[]) => unknown;

const nodesIn = (text = ""): string[] => text.match(/\bn\d\b/g) ?? [];

async function exitsWith(site: Controls, node: string, code: string): Promise<void> {
  const job = site.node(node);
  site.expectEnd(job);
  const end = await endOf(job);
  if (end !== 1 || !job.output.includes(code)) throw new Error(`${node} has ended with ${end}\n${job.output}`);
}

/** The releases without `cluster health` have this signal. The status comes through the installed version's client. */
async function allAreTrusted(site: Controls): Promise<void> {
  await eventually("all members are trusted", async () => {
    const status = await site.ledger.client.status().catch(() => undefined);
    const ensembles = Object.values(status?.ensembles ?? {});
    const isWhole = ({ views, peers }: (typeof ensembles)[number]): boolean =>
      views.length === 1 && peers.every(({ state, trusted }) => trusted && /^(leading|following)/.test(state));
    return ensembles.length > 0 && ensembles.every(isWhole);
  });
}

const meanings: readonly (readonly [RegExp, Action])[] = [
  [/^Stop (n\d(?:(?:, | and )n\d)*)\.$/, (site, [nodes]) => site.stop(...nodesIn(nodes))],
  [/^Stop (n\d), if it still runs\.$/, (site, [node = ""]) => site.node(node).end ?? site.stop(node)],
  [
    /^Wait for ("n\d ready"(?:(?:, | and )"n\d ready")*)\.$/,
    (site, [nodes]) =>
      Promise.all(nodesIn(nodes).map((node) => printed(site.node(node), new RegExp(`^${node} ready$`, "m")))),
  ],
  [/^Wait until (n\d) exits with (\w+)\.$/, (site, [node = "", code = ""]) => exitsWith(site, node, code)],
  [
    /^Wait until the status shows one view of each ensemble, whose members all lead or follow and are trusted\.$/,
    allAreTrusted,
  ],
  [
    /^Repeat this for (n\d(?: and n\d)?), in place of (n\d)\.$/,
    async (site, [others, first = ""], before) => {
      for (const other of nodesIn(others)) await site.runLines(before.map((line) => forNode(line, first, other)));
    },
  ],
  [/^(?:Install|Run the next command with) the (old|new) version\.$/, (site, [version = ""]) => site.install(version)],
  [/^Stop the clients\.$/, (site) => site.ledger.stop()],
  [
    /^(Start|Restart) the clients(?: with the (?:(old|new) version|new address))?\.$/,
    async (site, [verb, version]) => {
      if (verb === "Restart") await site.ledger.stop();
      if (version !== undefined) site.install(version);
      await site.startClients();
    },
  ],
  [
    /^Wait until the new server logs "([\w ]+)"\.$/,
    (site, [text = ""]) => printed(site.newestServer(), new RegExp(text)),
  ],
  [
    /^Wait until each of the three servers logs "([\w ]+)"\.$/,
    (site, [text = ""]) => Promise.all(site.servers.slice(-3).map((server) => printed(server, new RegExp(text)))),
  ],
  [
    /^Set NATS_USER and NATS_PASSWORD from (\S+): nodes for the nodes, and ops for other commands\.$/,
    (site, [file = ""]) => site.useLoginsOf(file),
  ],
  [/^Stop the old server\.$/, (site) => site.stopOldServer()],
];

/** Returns the action of a comment, or undefined if its wording is unknown. */
export function actionOf(comment: string): ((site: Controls, before: readonly string[]) => unknown) | undefined {
  for (const [pattern, action] of meanings) {
    const found = pattern.exec(comment.replace(/^# /, ""));
    if (found !== null) return (site, before) => action(site, found.slice(1), before);
  }
  return undefined;
}
