/** An addition with an id counts once within a day, whether the record or a receipt has the id. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { expiryIn } from "#protocol/operations/expiry";
import { type Addition, fromJsonBytes, toJsonBytes } from "#protocol/operations/lock";
import { Counters, countIn } from "#services/features/locks/counter";
import { FakeStorage, objectOf } from "#test/services/runtime/fakes";
import { ManualClock } from "#test/support/manual-clock";

const dayMs = 24 * 3600 * 1000;
const ballot = { epoch: 2, seq: 0 };

function counting() {
  const [clock, storage] = [new ManualClock(0, 10 * dayMs), new FakeStorage()];
  const writes: ((isStored: boolean) => void)[] = [];
  const repairs: string[] = [];
  const counters = new Counters({
    clock,
    wallMs: clock.wall,
    read: (key) => storage.read("demo", key),
    leader: {
      repairKey: (key) => repairs.push(key),
      submit: ({ key, value = null }, respond) =>
        writes.push((isStored) => {
          if (isStored) storage.objects.set(key, { ...objectOf(key, 1, 1), value });
          respond({ code: isStored ? "ok" : "UNKNOWN_OUTCOME", value: null, version: "", message: "" });
        }),
    },
  });
  let record: Uint8Array | null = null;
  let seq = 0;
  const add = (once: string, rest = {}) => {
    const sum = counters.add("c", record, { do: "add", by: 1, once, ...rest }, { epoch: 1, seq: (seq += 1) });
    if (typeof sum === "string") return sum;
    record = sum.value ?? record;
    return sum.count;
  };
  const addEach = (ids: string) => ids.split("").map((id) => add(id));
  const endWrites = (isStored: boolean) => writes.splice(0).map((end) => end(isStored)).length;
  const ids = () => (fromJsonBytes(record) as { once: Addition[] }).once.map(([id]) => id).join("");
  const replace = (fields: object | null) => void (record = fields && toJsonBytes(fields));
  return { clock, storage, counters, repairs, add, addEach, endWrites, ids, replace, total: () => countIn(record) };
}

it("answers a repeated id with its first count for a day", () => {
  const { clock, add, total, ids } = counting();
  expect([total(), add("a"), add(""), add(""), add("b", { by: 0 })]).toEqual([0, 1, 2, 3, 3]);
  clock.pass(dayMs - 1);
  expect([add("a"), add("b", { by: 0 }), total()]).toEqual([1, 3, 3]);
  clock.pass(1);
  expect([add("a"), ids()]).toEqual([4, "a"]);
});

it.each([
  [-2, 0, 0, 0],
  [0, -2, 0, 0],
  [0, 0, 2, 0],
  [0, 0, 0, 2],
])("counts once if leader and client are off by %i and %i days, and then by %i and %i", (...days) => {
  const { clock, add } = counting();
  for (const at of [0, 2]) {
    clock.wallMs = (10 + days[at]!) * dayMs;
    expect(add("a", { atMs: (10 + days[at + 1]!) * dayMs })).toBe(1);
  }
});

it("counts each id once in each life of the counter, whatever the clocks show", () => {
  const offsetMs = fc.constantFrom(-600_000, -1, 0, 0, 1, 600_000);
  const addition = fc.record({ id: fc.nat(14), leaderMs: offsetMs, clientMs: offsetMs, storesReceipts: fc.boolean() });
  const lives = fc.array(fc.array(addition, { size: "large", maxLength: 60 }), { minLength: 2, maxLength: 4 });
  const property = fc.property(lives, (all) => {
    const { clock, add, endWrites, replace } = counting();
    for (const additions of all) {
      const firstCounts = new Map<number, number>();
      for (const { id, leaderMs, clientMs, storesReceipts } of additions) {
        clock.wallMs = 10 * dayMs + leaderMs;
        if (!firstCounts.has(id)) firstCounts.set(id, firstCounts.size + 1);
        expect(add(`${id}`, { atMs: 10 * dayMs + clientMs })).toBe(firstCounts.get(id));
        if (storesReceipts) endWrites(true);
      }
      replace(null);
    }
  });
  fc.assert(property);
});

it("keeps the ids when a leader of 0.10.0 has rewritten the record without its life", () => {
  const { clock, add, addEach, endWrites, replace } = counting();
  addEach("abcdefghi");
  endWrites(true);
  replace({ count: 9, once: [], since: clock.wall() });
  expect(add("a")).toBe(1);
});

it("drops an id from the record only when a quorum has its receipt", () => {
  const { clock, add, addEach, endWrites, ids, counters } = counting();
  addEach("abcdefghij");
  expect([endWrites(false), add("k"), ids()]).toEqual([8, 11, "abcdefghijk"]);
  expect([endWrites(true), add("l"), ids()]).toEqual([10, 12, "kl"]);
  expect(addEach("ajk")).toEqual([1, 10, 11]);
  expect(counters.add("other", null, { do: "add", by: 7, once: "a" }, ballot)).toMatchObject({ count: 7 });
  clock.pass(dayMs);
  expect(add("a")).toBe(13);
});

it("writes 64 receipts at a time", () => {
  const { add, endWrites } = counting();
  for (let round = 0; round < 2; round += 1) {
    for (let n = 0; n < 100; n += 1) add(`${round}.${n}`);
    expect(endWrites(true)).toBe(64);
  }
});

it("adds nothing while a receipt is damaged, and has it repaired", () => {
  const { add, addEach, endWrites, storage, repairs, total } = counting();
  addEach("abcdefghi");
  endWrites(true);
  add("");
  const [receipt = ""] = storage.objects.keys();
  storage.damaged.add(receipt);
  expect([add("a"), repairs, total()]).toEqual(["damaged", [receipt], 10]);
});

it("restores only a counter that does not exist, with its recent ids", () => {
  const { clock, add, total, ids } = counting();
  const restore = {
    by: 100,
    saved: [
      ["x", 98, clock.wall() - dayMs],
      ["y", 99, clock.wall()],
    ],
  };
  expect([add("r", restore), add("a"), add("r", restore), ids(), add("y")]).toEqual([100, 101, 101, "ya", 99]);
  clock.pass(2 * dayMs);
  expect([add(""), add("again", restore), total()]).toEqual([102, 102, 102]);
});

it("gives a restored receipt the rest of its day", () => {
  const { clock, counters } = counting();
  const receiptAged = (ms: number) => counters.restoredReceipt({ do: "receipt", count: 1, atMs: clock.wall() - ms });
  expect([expiryIn(receiptAged(dayMs - 5000)!)?.ttlMs, receiptAged(dayMs), receiptAged(-5000)]).toEqual([
    5000,
    null,
    receiptAged(0),
  ]);
});

it("stays within the safe integers, and writes nothing for 0", () => {
  const { add, counters } = counting();
  add("", { by: Number.MAX_SAFE_INTEGER });
  expect(add("")).toBe("overflow");
  expect(counters.add("c", null, { do: "add", by: 0, once: "" }, ballot)).toEqual({ count: 0, value: null });
});
