/** What a member stores while its disk or memory is full. Decision 0035. */
import { expect, it } from "vitest";
import type { StoredObject } from "#protocol/consensus/object";
import { reapFloorKey } from "#protocol/consensus/reap-floor";
import { lockKey, sessionAgesKey } from "#protocol/operations/lock";
import { ReplicaRoom } from "#services/consensus/space/replica-room";
import { objectOf } from "#test/services/runtime/fakes";
import { ManualClock } from "#test/support/manual-clock";
import { gaugeAt, type Level } from "./gauge.ts";

const absent = { kind: "absent" } as const;
const value = objectOf("k", 6, 2);
const counter = lockKey("counter", "c");

function roomWith(diskLevel: Level, memoryLevel: Level = "free") {
  const [clock, space, memory] = [new ManualClock(), gaugeAt(diskLevel), gaugeAt(memoryLevel)];
  const lacking: string[] = [];
  const room = new ReplicaRoom({
    clock,
    space: space as never,
    memory: memory as never,
    cannotLead: (resource) => lacking.push(resource),
  });
  return { clock, space, memory, lacking, room };
}

const puts: Record<string, [StoredObject, StoredObject?]> = {
  new: [value],
  overwrite: [value, objectOf("k", 6, 1)],
  restamp: [value, value],
  count: [objectOf(counter, 6, 2), objectOf(counter, 6, 1)],
  tombstone: [objectOf("k", 6, 2, null)],
  lock: [objectOf(lockKey("lock", "l"), 6, 2)],
  floor: [objectOf(reapFloorKey, 6, 2)],
  ages: [objectOf(sessionAgesKey, 6, 2)],
};

it.each<[Level, Level, string[]]>([
  ["free", "free", []],
  ["full", "free", ["new", "overwrite"]],
  ["exhausted", "free", ["new", "overwrite", "restamp", "count"]],
  ["free", "full", ["new"]],
  ["free", "exhausted", ["new", "tombstone"]],
])("with a disk that is %s and a memory that is %s, refuses %j", (disk, memory, refused) => {
  for (const [name, [object, entry]] of Object.entries(puts)) {
    const { room } = roomWith(disk, memory);
    const isAdmitted = room.admitsPut(object, entry ? { kind: "found", entry } : absent);
    expect([name, !isAdmitted, room.hasLeftOut]).toEqual([name, refused.includes(name), refused.includes(name)]);
  }
});

it.each<Level>(["full", "exhausted"])(
  "takes a repeated write from the reserve, if a disk that is %s has one",
  (level) => {
    const { room } = roomWith(level);
    expect([1, 2, 1].map((seq) => room.admitsPut(objectOf("k", 6, seq), absent))).toEqual([
      false,
      false,
      level === "full",
    ]);
  },
);

it("remembers the last 4,096 refusals", () => {
  const { room } = roomWith("full");
  const put = (seq: number) => room.admitsPut({ ...value, ballot: { epoch: 6, seq } }, absent);
  for (let seq = 0; seq <= 4096; seq += 1) put(seq);
  expect([put(1), put(0)]).toEqual([true, false]);
});

it.each([
  [100, 5000],
  [800, 8000],
])("fails an exchange of %i ms that has left something out, and waits %i ms", (tookMs, pauseMs) => {
  const { room, clock, lacking } = roomWith("full");
  room.beginExchange(false);
  clock.pass(tookMs);
  expect([room.admitsFetched(value, absent, false), room.endExchange(), lacking]).toEqual([false, false, []]);
  clock.pass(pauseMs - 1);
  expect([room.beginExchange(false), room.beginExchange(true)]).toEqual([false, true]);
  clock.pass(1);
  expect([room.beginExchange(false), room.endExchange()]).toEqual([true, true]);
});

it("awaits memory from a refused key until there is room, and then copies at once", () => {
  const { room, memory } = roomWith("free", "full");
  expect(room.awaitsMemory).toBe(false);
  room.admitsPut(value, absent);
  expect([room.awaitsMemory, room.beginExchange(false)]).toEqual([true, false]);
  memory.level = "free";
  expect([
    room.awaitsMemory,
    room.beginExchange(false),
    room.admitsFetched(value, absent, false),
    room.endExchange(),
  ]).toEqual([false, true, true, true]);
  memory.level = "full";
  expect(room.awaitsMemory).toBe(false);
});

it.each<[string, Level, Level]>([
  ["disk", "full", "free"],
  ["memory", "free", "full"],
])("lets a new leader with a full %s fetch 4 MiB, and then makes it hand over", (resource, disk, memory) => {
  const { room, lacking } = roomWith(disk, memory);
  const large = { ...value, value: new Uint8Array(2 * 2 ** 20) };
  expect([1, 2, 3].map(() => room.beginExchange(true) && room.admitsFetched(large, absent, true))).toEqual([
    true,
    true,
    false,
  ]);
  expect([lacking, room.endExchange()]).toEqual([[resource], false]);
});
