/** M10 of docs/operations/PLACEMENT.md: a move takes its space on the target when it is planned. */
import { expect, it, vi } from "vitest";
import { SurveyedLayout } from "#services/cluster/placement/surveyed-layout";
import { PlacedCluster } from "./placed-cluster.ts";

it("moves whose copies have not begun book their bytes on the target together", async () => {
  const after = vi.spyOn(SurveyedLayout.prototype, "after");
  await (await new PlacedCluster().begin(2, { replicas: 1 })).settled();
  const layout = after.mock.contexts.findLast(
    (one) => (one as SurveyedLayout).ensembles.length === 3,
  ) as SurveyedLayout;
  const ensembles = layout.ensembles.filter(({ name }) => name !== "root");
  const target = layout.nodes.find(({ name }) => ensembles.every(({ members }) => !members.includes(name)))!;
  // The nodes of this cluster have no disks, so the survey gets its sizes here.
  Object.assign(target, { disk: { freeBytes: 1000, totalBytes: 1000, reserveBytes: 0 } });
  for (const ensemble of ensembles) Object.assign(ensemble, { bytes: 300 });
  const moves = ensembles.map(({ name }) =>
    layout.moveOf({ ensemble: name, add: target.name, remove: null, reason: "missing" }),
  );
  expect(layout.after(moves).nodes.find(({ name }) => name === target.name)?.disk?.freeBytes).toBe(400);
  // The survey has already booked a copy that runs, and one that is complete is on the disk.
  Object.assign(layout, { copies: [{ ensemble: ensembles[0]?.name, node: target.name, remainingBytes: 100 }] });
  Object.assign(ensembles[1]!, { members: [target.name] });
  const layouts = [layout.after(moves), layout.after([], moves)];
  expect(layouts.map(({ nodes }) => nodes.find(({ name }) => name === target.name)?.disk?.freeBytes)).toEqual([
    1000, 1100,
  ]);
});
