/**
 * Says what a cluster's findings mean for its users. A finding is about one node, but whether calls fail depends on the
 * majority of each ensemble: one full disk of three stops nothing, and two stop the writes.
 */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import type { Findings } from "#protocol/cluster/health";
import { nodeOf } from "#protocol/identifiers";
import { majorityOf } from "#services/storage/space/full-nodes";
import type { ClusterStatus, EnsembleStatus } from "#services/types/public-types";
import type { Impact } from "#visualizer/cluster/health-view";

type Layout = Pick<ClusterStatus, "enabled" | "ensembles">;

const maxNamed = 3;

/** The headlines for the faults of a minority, by kind of finding. The first one that applies is shown. */
const minorityHeadlines: Readonly<Record<string, (nodes: string) => string>> = {
  "node-down": (nodes) => `Working without ${nodes}`,
  "disk-hung": (nodes) => `Working, with a hung disk on ${nodes}`,
  "disk-full": (nodes) => `Working, with a full disk on ${nodes}`,
  "memory-full": (nodes) => `Working, with full memory on ${nodes}`,
  "replica-lagging": (nodes) => `Working, with a lagging replica on ${nodes}`,
};

/** @param layout is null if no node has sent its status. */
export function impactOf(findings: Findings, layout: Layout | null): Impact {
  if (layout === null) return { tone: "bad", headline: "No node answers" };
  if (!layout.enabled) return { tone: "weak", headline: "No ensemble yet", detail: "Run quorate cluster enable." };
  const trouble = outageOf(findings, layout) ?? weaknessOf(findings);
  return trouble ?? { tone: "good", headline: "Healthy", detail: "All nodes answer, and have their data." };
}

function outageOf(findings: Findings, { ensembles }: Layout): Impact | undefined {
  const leaderless = subjects(findings, "no-leader", "ensemble");
  if (leaderless.length > 0) return { tone: "bad", headline: `No leader for ${formatNames(leaderless)}` };
  const refusing = subjects(findings, "ensemble-refuses", "ensemble");
  if (refusing.length > 0) return { tone: "bad", headline: `Requests are refused by ${formatNames(refusing)}` };

  const hung = subjects(findings, "disk-hung", "node");
  const all = Object.entries(ensembles);
  // A leader stores every write itself, so its own disk matters whatever the majority does.
  const stuck = all.flatMap(([name, one]) => (hung.includes(one.leader ?? "") || needsAny(one, hung) ? name : []));
  if (stuck.length > 0) return { tone: "bad", headline: `Writes to ${formatNames(stuck)} wait for a hung disk` };

  const withoutRoom = (kind: string): string[] => {
    const unable = [...hung, ...subjects(findings, kind, "node")];
    // The root ensemble writes into the reserve.
    return all.flatMap(([name, one]) => (name !== rootEnsemble && needsAny(one, unable) ? name : []));
  };
  const withoutDisk = withoutRoom("disk-full");
  if (withoutDisk.length > 0) {
    const detail = "Too few replicas have disk space. Reads, deletions and locks go on.";
    return { tone: "bad", headline: `Writes to ${formatNames(withoutDisk)} are refused`, detail };
  }
  const withoutMemory = [...withoutRoom("memory-full"), ...subjects(findings, "index-full", "ensemble")];
  if (withoutMemory.length === 0) return undefined;
  const detail = "Reads, overwrites, deletions and locks go on.";
  return { tone: "bad", headline: `New keys in ${formatNames(withoutMemory)} are refused`, detail };
}

function weaknessOf(findings: Findings): Impact | undefined {
  const detail = "Every ensemble serves reads and writes.";
  for (const [kind, headlineFor] of Object.entries(minorityHeadlines)) {
    const nodes = subjects(findings, kind, "node");
    if (nodes.length > 0) return { tone: "weak", headline: headlineFor(formatNames(nodes)), detail };
  }
  const restless = subjects(findings, "frequent-elections", "ensemble");
  if (restless.length > 0)
    return { tone: "weak", headline: `Frequent elections interrupt calls to ${formatNames(restless)}` };
  const damaged = subjects(findings, "damaged-keys", "ensemble");
  if (damaged.length > 0) return { tone: "weak", headline: `Some values of ${formatNames(damaged)} are damaged` };
  if (findings.problems.length === 0) return undefined;
  return { tone: "weak", headline: "Working, but not healthy", detail: "Every ensemble has a leader." };
}

/** Whether some view of an ensemble has one of these nodes, and no answering majority without them. */
function needsAny({ views, peers }: EnsembleStatus, nodes: readonly string[]): boolean {
  const answers = (member: string): boolean => peers.some(({ node, state }) => node === member && state !== "offline");
  return views.some((view) => {
    const others = view.map(nodeOf).filter((node) => !nodes.includes(node));
    return others.length < view.length && others.filter(answers).length < majorityOf(view);
  });
}

function subjects({ problems, warnings }: Findings, kind: string, field: "node" | "ensemble"): string[] {
  return [...problems, ...warnings].flatMap((one) => (one.kind === kind ? (one[field] ?? []) : []));
}

function formatNames(all: readonly string[]): string {
  const names = [...new Set(all)];
  const more = names.length > maxNamed ? ` and ${names.length - maxNamed} more` : "";
  return names.slice(0, maxNamed).join(", ") + more;
}
