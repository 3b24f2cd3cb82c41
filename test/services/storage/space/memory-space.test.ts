/** The thresholds of docs/internals/STORAGE.md, "Memory". */
import { expect, it } from "vitest";
import { MemorySpace } from "#services/storage/space/memory-space";

const mebibyte = 2 ** 20;

/** Returns a function that holds the indexes and the rest of the process at these sizes, and names the state. */
function gaugeOf(limit: number, isShared = false) {
  let indexBytes = 0;
  let usedBytes = 0;
  const gauge = new MemorySpace({
    limitBytes: () => limit * mebibyte,
    usedBytes: () => usedBytes,
    isShared: () => isShared,
  });
  gauge.watch(() => ({ heldBytes: indexBytes, byEnsemble: new Map([["a", indexBytes]]) }));
  return (index: number, other: number, ticks = 4): string => {
    indexBytes = index * mebibyte;
    usedBytes = (index + other) * mebibyte;
    for (let tick = 0; tick < ticks; tick++) gauge.tick();
    if (gauge.isFull) return "full";
    return gauge.isFilling ? "filling" : "fine";
  };
}

it("an idle node keeps its working memory, and each state ends only after a gap", () => {
  const at = gaugeOf(512);
  const states = [144, 145, 192, 193, 181, 180, 133, 132].map((index) => at(index, 40));
  expect(states.join(" ")).toBe("fine filling filling full full filling filling fine");
});

it("the rest of the process counts when it lasts", () => {
  const at = gaugeOf(512);
  expect([at(10, 40), at(10, 450, 3), at(10, 450, 1), at(10, 40, 1)]).toEqual(["fine", "fine", "full", "fine"]);
});

it("an application's memory, and a detected limit below the minimum, only warn", () => {
  const shared = gaugeOf(512, true);
  expect([shared(10, 500), shared(200, 40), gaugeOf(100)(90, 40)]).toEqual(["filling", "full", "filling"]);
});

it("admits keys into a part of the reserve, and announces at once that it is full", () => {
  const gauge = new MemorySpace({ limitBytes: () => 512 * mebibyte, usedBytes: () => 0, isShared: () => false });
  const heard: boolean[] = [];
  gauge.listen(() => heard.push(gauge.isFull));
  expect([gauge.admit(100 * mebibyte, "usual"), gauge.room()]).toEqual([
    true,
    { freeBytes: 92 * mebibyte, capacityBytes: 192 * mebibyte },
  ]);
  expect([gauge.admit(92 * mebibyte, "usual"), heard]).toEqual([true, []]);
  for (const priority of ["usual", "urgent"] as const)
    expect([gauge.admit(16 * mebibyte, priority), gauge.admit(1, priority), heard]).toEqual([true, false, [true]]);
  gauge.tick();
  expect(heard).toEqual([true, false]);
});

it.each([
  [255, undefined],
  [256, 64],
  [1024, 384],
  [8192, 6400],
  [Infinity, undefined],
])("with a least limit of 256, a limit of %d leaves %s to the indexes", (limit, capacity) => {
  const gauge = new MemorySpace({
    limitBytes: () => limit,
    usedBytes: () => 0,
    isShared: () => false,
    minLimitBytes: 256,
  });
  expect([gauge.room()?.capacityBytes, gauge.isFilling]).toEqual([capacity, limit === 255]);
});

it.each([
  [193, 40, true],
  [10, 436, false],
  [20, 436, true],
  [20, 437, false],
  [150, 40, true],
])("with indexes of %i MiB beside %i MiB, deleting keys would help: %s", (index, other, helps) => {
  const gauge = new MemorySpace({
    limitBytes: () => 512 * mebibyte,
    usedBytes: () => (index + other) * mebibyte,
    isShared: () => false,
  });
  gauge.watch(() => ({ heldBytes: index * mebibyte, byEnsemble: new Map([["a", index * mebibyte]]) }));
  expect([gauge.isDueToKeys, gauge.isTight]).toEqual([helps, other > 400]);
});
