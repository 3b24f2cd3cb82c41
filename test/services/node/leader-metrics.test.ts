/** The series of the alert QuorateEnsembleDown. Source: docs/operations/MONITORING.md, "Metrics". */
import { expect, it } from "vitest";
import { formed } from "../cluster/manager/formed.ts";

const names = ["n1", "n2", "n3", "n4", "n5"];

it.each([
  [["n5"], []],
  [["n4", "n5"], ["orders"]],
])("with %j cut off, no node reports these expected ensembles as served: %j", async (cut, down) => {
  const cluster = await formed(names);
  const ensembles = { orders: ["n3", "n4", "n5"], carts: ["n1", "n2", "n5"] };
  for (const [name, members] of Object.entries(ensembles)) {
    await cluster.result(cluster.member("n1").node.createEnsemble(name, { members }));
    await cluster.serving(name);
  }
  await cluster.clock.advance(10_000);
  cluster.loses = (to, { sender }) => cut.includes(sender) || cut.includes(to.node);
  await cluster.clock.advance(10_000);

  const text = (await Promise.all(names.map((name) => cluster.member(name).node.metrics()))).join("");
  const [expected, served] = ["expected", "served"].map((metric) =>
    text.match(new RegExp(`(?<=^quorate_ensemble_${metric}\\{ensemble=")\\w+(?="\\} 1$)`, "gm")),
  );
  expect(expected.toSorted()).toEqual(["carts", "orders", "root"]);
  expect(expected.filter((ensemble) => !served.includes(ensemble))).toEqual(down);
});
