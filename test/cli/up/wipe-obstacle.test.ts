/** When the page refuses a wipe. Source: docs/reference/INSPECTOR_PAGE.md, "Buttons". */
import { expect, it } from "vitest";
import { wipeObstacle } from "#cli/up/wipe-obstacle";

const three = ["n1", "n2", "n3#2"];
const lagOf = (writes: number) => ({ lag: { writes, bytes: 0, ms: 0 } });

it.each([
  [undefined, [three], lagOf(0), true],
  [undefined, [["n1"]], {}, true],
  ["the cluster is not healthy: no node answers", [three], {}, false],
  ["shop has no majority without it", [["n3"]], {}, true],
  ["shop has no majority without it", [["n1", "n3#2"]], {}, true],
  ["the members of shop are changing", [["n1", "n2"], three], {}, true],
  ["n2 does not have all data of shop yet", [three], lagOf(1), true],
  ["n2 does not have all data of shop yet", [three], { trusted: false }, true],
  ["n4 does not have all data of shop yet", [["n1", "n3", "n4"]], {}, true],
])("the obstacle to a wipe of n3 is '%s' with the views %j and %j on n2", (obstacle, views, ofN2, healthy) => {
  const peers = three.map((id) => ({
    id: `shop/${id}`,
    node: id.slice(0, 2),
    state: "following",
    epoch: 1,
    trusted: true,
    ...(id === "n2" && ofN2),
  }));
  const ensembles = { shop: { leader: "n1", epoch: 1, views, peers } };
  expect(wipeObstacle({ health: { healthy, problems: [], warnings: [] }, ensembles }, "n3")).toBe(obstacle);
});
