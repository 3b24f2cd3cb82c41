/** The headline follows the majority of each ensemble. Source: docs/reference/INSPECTOR_PAGE.md, "The first screen". */
import { expect, it } from "vitest";
import { impactOf } from "#cli/inspect/impact";

/** Each fault is a kind and a node, and each view is a list of nodes. The node a leads. */
function headline(faults: readonly string[], views: readonly string[]): string {
  const problems = faults.map((message) => {
    const [kind = "", node] = message.split(" ");
    return { kind, node, message };
  });
  const peers = ["a", "b", "c", "d", "e"].map((node) => {
    const state = faults.includes(`node-down ${node}`) ? "offline" : "following";
    return { id: node, node, state, epoch: 1, trusted: true };
  });
  const shop = { leader: "a", epoch: 1, views: views.map((view) => view.split(" ")), peers };
  return impactOf({ problems, warnings: [] }, { enabled: true, ensembles: { shop } }).headline;
}

it.each([
  [["disk-full a"], ["a"], "Writes to shop are refused"],
  [["disk-full c", "disk-full d"], ["a b c"], "Working, with a full disk on c, d"],
  [["disk-full c", "disk-full d"], ["a b c d e"], "Working, with a full disk on c, d"],
  [["disk-full c", "disk-full d"], ["a b c", "a c d"], "Writes to shop are refused"],
  [["disk-full b", "node-down c"], ["a b c"], "Writes to shop are refused"],
  [["memory-full b", "node-down c"], ["a b c"], "New keys in shop are refused"],
  [["disk-hung a"], ["a b c"], "Writes to shop wait for a hung disk"],
  [["disk-hung b", "node-down c"], ["a b c"], "Writes to shop wait for a hung disk"],
  [["of-a-later-release b"], ["a b c"], "Working, but not healthy"],
])("%j with the views %j reads: %s", (faults, views, expected) => {
  expect(headline(faults, views)).toBe(expected);
});
