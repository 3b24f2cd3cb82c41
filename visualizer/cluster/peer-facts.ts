/** Sets the facts of an ensemble's members side by side, and marks those that differ. */
import type { PeerFact } from "#protocol/consensus/peer-insight";
import { nameOf, placeOf, viewsOf, viewsText } from "../history/active-state.ts";
import type { ActorNow } from "../history/stream.ts";

/** The command that returns a `SurveyedPeer` for each member of the `ensemble` that answers. */
export const peersCommand = "cluster.peers";

export interface SurveyedPeer {
  readonly node: string;
  readonly fact?: PeerFact;
  readonly leaseMs?: number;
  readonly treeRoot?: string;
}

export const factTerms = ["epoch", "sequence", "leader", "views", "pending", "lease", "trusted", "tree"] as const;

export interface FactRow {
  readonly term: (typeof factTerms)[number];
  /** For each member. `text` is undefined if it is not known. */
  readonly cells: readonly { readonly text: string | undefined; readonly differs: boolean }[];
}

/**
 * A trace has a part of the facts. It stands in for a survey in the past, and in a recording.
 * @param actors all traced actors, by their ids.
 */
export function factRows(
  nodes: readonly string[],
  traced: readonly ActorNow[],
  surveyed: readonly SurveyedPeer[],
  actors: ReadonlyMap<string, ActorNow>,
): FactRow[] {
  const columns = nodes.map((node) => {
    const peer = traced.find((one) => one.node === node);
    const { context = {}, actor = "" } = peer ?? {};
    const { fact: told, leaseMs, treeRoot } = (peer && surveyed.find((one) => one.node === node)) ?? {};
    const fact = told ?? (context["fact"] as Partial<PeerFact> | undefined);
    const views = told?.views ?? viewsOf([context]);
    const leaseState = placeOf(actors.get(`lease:${nameOf(actor)}`)?.at ?? []) || undefined;
    const hasLease = leaseMs === undefined ? leaseState && ["held", "carried"].includes(leaseState) : leaseMs > 0;
    return {
      epoch: fact?.epoch?.toString(),
      sequence: fact?.seq?.toString(),
      leader: fact && (fact.leader || "none"),
      views: viewsText(views) || undefined,
      pending: told && (viewsText(told.pending) || "none"),
      lease: hasLease === undefined ? undefined : hasLease ? "held" : "none",
      trusted: peer && (context["trusted"] === true ? "yes" : "no"),
      tree: treeRoot?.slice(0, 6),
    };
  });
  return factTerms.map((term) => {
    const texts = columns.map((column) => column[term]);
    const known = texts.filter((text) => text !== undefined);
    // Only the leader has a lease, so that is no difference.
    const differs = (text: string): boolean =>
      term !== "lease" && 2 * known.filter((other) => other === text).length <= known.length;
    return { term, cells: texts.map((text) => ({ text, differs: text !== undefined && differs(text) })) };
  });
}

/**
 * Returns for each branch of an exchange the keys that it has brought, `=` if it is equal, or an empty text if it has not
 * been compared. Recordings up to 0.9.0 have no branches, and nodes of 0.10.0 do not say whether they have compared them.
 */
export function branchesOf({ branches, isCompared }: ActorNow["context"]): (number | "=" | "")[] {
  if (!Array.isArray(branches)) return [];
  const equal = (isCompared ?? branches.some((keys) => keys !== null)) === true ? "=" : "";
  return branches.map((keys) => (keys === null ? equal : Number(keys)));
}
