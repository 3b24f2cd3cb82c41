/** A leader writes while a majority of each view has room. Decision 0035. */
import { expect, it } from "vitest";
import type { Result } from "#services/consensus/leader/results";
import { fullIndexBytes, omitsTombstone, refuseNewKey } from "#services/consensus/space/index-room";
import { inFlightLimit, type SpaceNeed } from "#services/consensus/space/leader-room";
import { PeerRoom } from "#services/consensus/space/peer-room";
import { FullNodes, type Resource } from "#services/storage/space/full-nodes";
import { objectOf } from "#test/services/runtime/fakes";
import { ManualClock } from "#test/support/manual-clock";
import { gaugeAt } from "./gauge.ts";

const view = ["a", "b", "c"];
const outcomeOf = (refusal: Result | null) => (refusal === null ? "admitted" : refusal.noSpace ? "no space" : "again");

/** Each letter names a node whose disk or memory is full, or that is silent. The leader is `a`. */
function roomWith({ disk = "", memory = "", silent = "" }) {
  const clock = new ManualClock();
  const said: unknown[] = [];
  const listOf = (resource: Resource, full: string, rest = {}) => {
    const space = gaugeAt(full.includes("a") ? "full" : "free") as never;
    const list = new FullNodes({ self: "a", clock, resource, space, announce: () => undefined, ...rest });
    for (const node of full.replace("a", "")) list.receive(node, true);
    return list;
  };
  const room = new PeerRoom({
    self: "a",
    clock,
    fullNodes: listOf("disk", disk, { memory: listOf("memory", memory) }),
    silentNodes: () => silent.split(""),
    members: () => view,
    successor: () => "b",
    drain: (reason) => said.push(reason),
    send: (event) => said.push(event),
  });
  return { room, said };
}

it.each<[string, string, SpaceNeed, string]>([
  ["", "bc", "grows", "admitted"],
  ["b", "", "grows", "admitted"],
  ["b", "c", "grows", "again"],
  ["a", "", "grows", "again"],
  ["bc", "", "grows", "no space"],
  ["ab", "", "grows", "no space"],
  ["de", "", "grows", "no space"],
  ["abc", "", "rewrites", "admitted"],
])("with %j full and %j silent, a write that %s in joint views: %s", (full, silent, need, outcome) => {
  const views = [view, ["a", "d", "e"]];
  const [disk, memory] = [roomWith({ disk: full, silent }), roomWith({ memory: full, silent })];
  expect([disk.room.admit(views, need, 1), memory.room.admitKey(views, "k", need)].map(outcomeOf)).toEqual([
    outcome,
    outcome,
  ]);
  expect([...disk.said, ...memory.said]).toEqual(full === "a" ? ["its disk is full", "its memory is full"] : []);
  expect([memory.room.hasFullMemory(views), memory.room.isMemoryShort]).toEqual([full !== "", full !== ""]);
});

it.each([
  [{ silent: "c" }, "c"],
  [{ disk: "a" }, "c"],
  [{ disk: "c" }, "b"],
  [{ memory: "c" }, "b"],
  [{ disk: "a", silent: "c" }, "b"],
  [{ disk: "c", memory: "b" }, "b"],
  [{ disk: "bc" }, "c"],
])("with %j, the chart's successor c becomes %s", (full, successor) => {
  expect(roomWith(full).room.successor("c")).toBe(successor);
});

it("names a successor if it has no room to catch up", () => {
  const { room, said } = roomWith({ disk: "a" });
  const large = { ...objectOf("k", 6, 1), value: new Uint8Array(4 * 2 ** 20) };
  for (const object of [large, large]) room.replica.admitsFetched(object, { kind: "absent" }, true);
  expect(said).toEqual([{ type: "stepDown", reason: "its disk is full", successor: "b" }]);
});

const portsWith = (memory: string, rowBytes: number, isCopied = true) => ({
  keyRoom: roomWith({ memory }).room,
  objects: { rowBytes: () => rowBytes, leaf: (key: string) => ({ kind: key === "old" ? "found" : "absent" }) } as never,
  chart: { isCopied: () => isCopied } as never,
});

it.each([
  ["", fullIndexBytes - 1, "admitted"],
  ["", fullIndexBytes, "no space"],
  ["bc", 0, "no space"],
])("with the memory of %j full and an index of %i bytes, only a new key may fail: %s", (memory, bytes, outcome) => {
  const write = (key: string, isDeletion: boolean) =>
    outcomeOf(refuseNewKey(portsWith(memory, bytes), [view], key, isDeletion));
  expect([write("new", false), write("old", false), write("new", true)]).toEqual([outcome, "admitted", "admitted"]);
});

it.each([
  ["b", "new", true, true],
  ["b", "new", false, false],
  ["b", "old", true, false],
  ["x", "new", true, false],
])(
  "with the memory of %s full, omits the tombstone of the %s key (copied: %s): %s (R24)",
  (memory, key, isCopied, omits) => {
    expect(omitsTombstone(portsWith(memory, 0, isCopied), [view], key)).toBe(omits);
  },
);

it("keeps the bytes in flight to a part of the reserve", () => {
  const disks = [undefined, { reserveBytes: 0 }, { reserveBytes: 640 }, { reserveBytes: 640, isFull: true }];
  expect(disks.map((disk) => inFlightLimit(disk as never))).toEqual([Infinity, Infinity, 80, 10]);
});
