/** What the replies of the nodes say about their conditions and their disks. M10 of docs/operations/PLACEMENT.md. */
import { expect, it } from "vitest";
import { applySurvey } from "#services/cluster/placement/survey";

const disk = { freeBytes: 100_000, totalBytes: 100_000, reserveBytes: 0 };

/** Returns the node n2, which does not lead the ensemble `e`. */
function surveyed(reply: object, leader: object = {}, condition = "steady") {
  const peer = {
    ensemble: "e",
    peer: "n1",
    epoch: 1,
    serving: true,
    trusted: true,
    views: [["n1"]],
    size: sizeOf(800),
    ...leader,
  };
  const replies = new Map([
    ["n1", { node: "n1", peers: [peer] }],
    ["n2", { node: "n2", peers: [], placement: { repair: { disk } }, ...reply }],
  ]);
  const layout = { nodes: [{ name: "n2", condition }], ensembles: [{ name: "e", members: ["n1"] }] };
  return applySurvey(layout as never, replies as never, () => false).nodes[0];
}

const sizeOf = (bytes: number) => ({ keys: 0, tombstones: 0, bytes });

it.each([
  [{}, "steady"],
  [{ membership: null }, "unfit"],
  [{ findings: { problems: [{ kind: "ring-down" }, { kind: "disk-full" }] } }, "unfit"],
  [{ findings: { problems: [{ kind: "ring-down" }, { kind: "no-leader", ensemble: "e" }] } }, "steady"],
  [{ findings: { warnings: [{ kind: "other" }, { kind: "disk-filling" }] } }, "ready"],
])("a steady node that replies %j is %s, and one that is down or lost stays so", (reply, condition) => {
  expect(["steady", "down", "lost"].map((known) => surveyed(reply, {}, known)?.condition)).toEqual([
    condition,
    "down",
    "lost",
  ]);
});

it.each([
  ["a complete member", { views: [["n1", "n2"]] }, true, 0, 0],
  ["a member that refills", { views: [["n1", "n2"]] }, false, 630, 0],
  ["a new member", { isChanging: true }, true, 630, 0],
  ["a removed member", {}, true, 0, 270],
  ["a member from before a recovery", { epoch: 2 ** 20 }, true, 0, 0],
])(
  "%s with 240 of 800 bytes books, with an eighth more, what it will write or free",
  (_, leader, trusted, incoming, outgoingBytes) => {
    const peers = [{ ensemble: "e", peer: "n2", epoch: 1, serving: false, trusted, views: [], size: sizeOf(240) }];
    expect(surveyed({ peers }, leader)).toMatchObject({
      disk: { freeBytes: disk.freeBytes - incoming },
      outgoingBytes,
    });
  },
);

it.each([
  [800, true, undefined],
  [200_000, true, ["n2"]],
  [200_000, false, undefined],
])(
  "a replaced disk must refill %i bytes of an ensemble with isPlaced %s, which evicts %j",
  (bytes, isPlaced, evicted) => {
    const members = ["n1", "n2"];
    const peer = {
      ensemble: "e",
      peer: "n1",
      epoch: 1,
      serving: true,
      trusted: true,
      views: [members],
      size: sizeOf(bytes),
    };
    const replies = new Map([
      ["n1", { node: "n1", peers: [peer] }],
      ["n2", { node: "n2", peers: [], placement: { repair: { disk } } }],
    ]);
    const layout = { nodes: [{ name: "n2", condition: "steady" }], ensembles: [{ name: "e", members, isPlaced }] };
    expect(applySurvey(layout as never, replies as never, (id) => id === "n2").ensembles[0]?.evicted).toEqual(evicted);
  },
);
