/**
 * The findings that a node reports about itself, and the verdict on a cluster that is made from them.
 * docs/operations/MONITORING.md lists the kinds.
 */
import type { EnsembleName, NodeName } from "../identifiers.ts";

/** One problem or warning. */
export interface Finding {
  /** A stable name for programs, such as `node-down`. Later releases add kinds. */
  readonly kind: string;
  /** The node that the finding is about, if it is about one. */
  readonly node?: NodeName | undefined;
  /** The ensemble that the finding is about, if it is about one. */
  readonly ensemble?: EnsembleName | undefined;
  /** A sentence for people. */
  readonly message: string;
}

export interface Findings {
  /** A problem makes its node not ready, and the cluster not healthy. */
  readonly problems: readonly Finding[];
  /** A warning needs an operator's attention, but changes neither. */
  readonly warnings: readonly Finding[];
}

/** The verdict on a cluster. */
export interface ClusterHealth extends Findings {
  /**
   * True exactly if there is no problem. Then every node answers and has all its data, so one of them may be stopped or
   * replaced.
   */
  readonly healthy: boolean;
}

/** Returns the problem of a node that waits for its cluster, or for the first start of this ensemble. */
export function waitIn({ problems }: Findings, name: EnsembleName): string | undefined {
  const isWait = ({ kind, ensemble }: Finding): boolean =>
    kind === "node-not-joined" || (kind === "member-awaited" && ensemble === name);
  return problems.find(isWait)?.message;
}

/** Concatenates the findings of several parts. */
export function mergeFindings(parts: readonly Partial<Findings>[]): Findings {
  return {
    problems: parts.flatMap(({ problems = [] }) => problems),
    warnings: parts.flatMap(({ warnings = [] }) => warnings),
  };
}
