/** Lists problems and warnings, and links each to its place in the tab "Nodes". */
import type { Finding, Findings } from "#protocol/cluster/health";
import { go } from "../state/route.ts";

export interface RatedFinding extends Finding {
  readonly isWarning: boolean;
}

const ofMoves = new Set(["move-stalled", "moves-paused", "repair-blocked"]);
const maxListed = 200;

export function rated({ problems, warnings }: Findings): RatedFinding[] {
  const all = [...problems, ...warnings].map((one, at) => ({ ...one, isWarning: at >= problems.length }));
  // One fault of a node can make many members unready, and they must not push its remedy out of sight.
  return all.sort((a, b) => Number(a.kind === "member-not-ready") - Number(b.kind === "member-not-ready"));
}

export function subjectOf({ kind, node, ensemble }: Finding): "moves" | "node" | "ensemble" | "cluster" {
  if (ofMoves.has(kind)) return "moves";
  if (ensemble !== undefined) return "ensemble";
  return node === undefined ? "cluster" : "node";
}

function open(finding: Finding): void {
  const { node = null, ensemble } = finding;
  go({ view: "nodes", ...(ensemble === undefined ? { node } : { node: null, group: ensemble }) });
}

export function FindingList({ findings, hasLinks }: Readonly<{ findings: readonly RatedFinding[]; hasLinks?: true }>) {
  if (findings.length === 0) return null;
  return (
    <ul class="findings">
      {findings.slice(0, maxListed).map((one) => (
        <li key={one.message} data-finding={one.kind} class={one.isWarning ? undefined : "problem"}>
          {hasLinks ? (
            <button type="button" class="link" onClick={() => open(one)}>
              {textOf(one)}
            </button>
          ) : (
            textOf(one)
          )}
        </li>
      ))}
      {findings.length > maxListed && <li>{`${findings.length - maxListed} more: see quorate cluster health`}</li>}
    </ul>
  );
}

function textOf({ isWarning, message }: RatedFinding): string {
  return isWarning ? `Warning: ${message}` : message;
}
