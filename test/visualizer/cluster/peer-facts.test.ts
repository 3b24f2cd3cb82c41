/** The members' facts stand side by side. Source: docs/reference/INSPECTOR_PAGE.md, "What a peer knows". */
import { expect, it } from "vitest";
import { branchesOf, factRows } from "#visualizer/cluster/peer-facts";
import { InspectedState } from "#visualizer/history/world";
import { Script } from "../entries.ts";

it("marks what differs, takes the trace for a node that was not surveyed, and says nothing of a silent one", () => {
  const [script, world] = [new Script(), new InspectedState()];
  const fact = { epoch: 3, seq: 7, leader: "n1", views: [["n1", "n2", "n3", "n4"]], pending: [] };
  for (const node of ["n1", "n2"]) script.record(node, { context: { fact, trusted: true } });
  script.record("n3", { context: { fact: { ...fact, seq: 5 }, views: fact.views, trusted: false } });
  for (const entry of script.entries) world.take(entry);
  const surveyed = [
    { node: "n1", fact, leaseMs: 900, treeRoot: "aaaaaaaaaa" },
    { node: "n2", fact, leaseMs: 0, treeRoot: "bbbbbbbbbb" },
    { node: "n3" },
  ];
  const rows = factRows(fact.views[0]!, [...world.actors.values()], surveyed, world.actors);
  const shown = rows.map(({ term, cells }) => [
    term,
    cells.map(({ text = "?", differs }) => (differs ? `≠${text}` : text)).join("|"),
  ]);
  expect(Object.fromEntries(shown)).toMatchObject({
    epoch: "3|3|3|?",
    sequence: "7|7|≠5|?",
    pending: "none|none|?|?",
    lease: "held|none|?|?",
    trusted: "yes|yes|≠no|?",
    tree: "≠aaaaaa|≠bbbbbb|?|?",
  });
});

it.each([
  ["blank before the roots are compared", { branches: [null, 0], isCompared: false }, ["", 0]],
  ["equal afterwards", { branches: [null, null], isCompared: true }, ["=", "="]],
  ["blank in a trace of 0.10.0 until one differs", { branches: [null, null] }, ["", ""]],
  ["equal there afterwards", { branches: [null, 3] }, ["=", 3]],
])("a branch that an exchange has not followed is %s", (_, context, shown) => {
  expect(branchesOf(context)).toEqual(shown);
});
