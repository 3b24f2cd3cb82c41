/** A peer is ready only if an operator may stop another member. */
import { expect, it } from "vitest";
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { initialFact } from "#protocol/consensus/fact";
import { closedGate } from "#services/consensus/gate";
import { isComplete, readinessOf } from "#services/consensus/readiness";

const viewsOf = (views: string[]) => views.map((view) => view.split(""));

it.each<[Record<string, unknown> & { views?: string[]; proposed?: string[] }, string]>([
  [{}, "ready"],
  [{ replicating: false, serving: true, exchanging: true }, "ready"],
  [{ state: "setup" }, "checking"],
  [{ state: "repair" }, "checking"],
  [{ trusted: false }, "copying"],
  [{ hasUnfinishedCopy: true }, "copying"],
  [{ exchanging: true }, "copying"],
  [{ replicating: false }, "leaderless"],
  [{ replicating: false, views: ["bc"] }, "copying"],
  [{ isFetchingDamage: true }, "repairing"],
  [{ proposed: ["abcd", "abc"] }, "ready"],
  [{ views: ["bc"], proposed: ["abc", "bc"] }, "changing"],
  [{ views: ["abcd", "abc"] }, "changing"],
  [{ ensemble: rootEnsemble, views: ["abcd", "abc"] }, "ready"],
  [{ ensemble: rootEnsemble, views: ["abd", "abc"] }, "changing"],
  [{ ensemble: rootEnsemble, views: ["abc", "bc"] }, "changing"],
])("the follower a with %j is %s", ({ views = ["abc"], proposed, ...rest }, expected) => {
  const pending = proposed && { pending: { vsn: { epoch: 1, seq: 1 }, views: viewsOf(proposed) } };
  const readiness = readinessOf({
    ensemble: "demo",
    gate: { ...closedGate, state: "following", replicating: true, trusted: true, ...rest },
    context: { self: "a", fact: { ...initialFact([]), views: viewsOf(views), ...pending } } as never,
    hasUnfinishedCopy: false,
    isFetchingDamage: false,
    ...rest,
  });
  expect([readiness, isComplete(readiness)]).toEqual([expected, ["ready", "leaderless"].includes(expected)]);
});
