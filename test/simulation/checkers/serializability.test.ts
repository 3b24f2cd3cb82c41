/** The checker for strict serializability accepts correct histories, and rejects each kind of anomaly (X1 to X5). */
import { describe, expect, it } from "vitest";
import { checkSerializable, type SerialOperation } from "#simulation/checkers/serializability";
import { streamOf } from "#simulation/random";

type Values = Record<string, string | null>;

function operation(invokedAt: number, returnedAt: number, reads: Values, writes: Values = {}): SerialOperation {
  const [read, written] = [new Map(Object.entries(reads)), new Map(Object.entries(writes))];
  return { name: `call ${invokedAt}`, invokedAt, returnedAt, reads: read, writes: written };
}

const opened = operation(0, 1, {}, { a: "a0", b: "b0" });
const transfer = operation(2, 5, { a: "a0", b: "b0" }, { a: "a1", b: "b1" });
const inDoubt = { ...transfer, returnedAt: Infinity };
const failed = (from: number, to: number) => ({ ...operation(from, to, {}), failedChecks: new Map([["a", "a0"]]) });
const verdictOf = (history: readonly SerialOperation[]) => checkSerializable([opened, ...history]).kind;

describe("accepts", () => {
  it.each<[string, SerialOperation[]]>([
    ["reads on both sides of a commit", [transfer, operation(3, 4, { a: "a1" }), operation(3, 6, { b: "b0" })]],
    ["a commit in doubt that never appears", [inDoubt, operation(6, 7, { a: "a0", b: "b0" })]],
    ["a commit in doubt that appears late", [inDoubt, operation(6, 7, { a: "a0" }), operation(8, 9, { b: "b1" })]],
    ["a settle that finds the commit", [inDoubt, { ...operation(6, 7, { a: "a1" }), decides: inDoubt }]],
    ["a check that fails because of a commit in doubt", [inDoubt, failed(6, 7)]],
    [
      "blind writes whose order shows only later",
      [operation(2, 3, {}, { a: null }), operation(2, 4, {}, { a: "a1" }), operation(5, 6, { a: null })],
    ],
  ])("%s", (_, history) => expect(verdictOf(history)).toBe("serializable"));
});

describe("rejects", () => {
  it.each<[string, SerialOperation[]]>([
    ["half a commit in one read", [transfer, operation(3, 4, { a: "a1", b: "b0" })]],
    ["half a commit in two reads", [inDoubt, operation(6, 7, { a: "a1" }), operation(8, 9, { b: "b0" })]],
    ["a stale read, which is serializable but not strictly", [transfer, operation(6, 7, { a: "a0", b: "b0" })]],
    ["a lost update", [transfer, operation(2, 5, { a: "a0" }, { a: "a2" })]],
    [
      "write skew",
      [operation(2, 5, { a: "a0", b: "b0" }, { a: "a1" }), operation(2, 5, { a: "a0", b: "b0" }, { b: "b1" })],
    ],
    ["two creates of one key", [operation(2, 5, { c: null }, { c: "c1" }), operation(2, 5, { c: null }, { c: "c2" })]],
    ["a value of a refused commit", [operation(6, 7, { a: "a1" })]],
    ["a check that fails without a reason", [failed(6, 7)]],
    [
      "a commit that appears after a settle",
      [inDoubt, { ...operation(6, 7, { a: "a0" }), decides: inDoubt }, operation(8, 9, { b: "b1" })],
    ],
  ])("%s", (_, history) => expect(verdictOf(history)).toBe("violated"));
});

it("agrees with trying every order, on random histories", () => {
  const explains = (left: readonly SerialOperation[], state: Values): boolean =>
    left.every(({ returnedAt }) => returnedAt === Infinity) ||
    left.some(
      (next) =>
        left.every(({ returnedAt }) => returnedAt >= next.invokedAt) &&
        [...next.reads].every(([key, value]) => (state[key] ?? null) === value) &&
        explains(
          left.filter((other) => other !== next),
          { ...state, ...Object.fromEntries(next.writes) },
        ),
    );
  const random = streamOf(1, "histories");
  const seen = { serializable: 0, violated: 0, undecided: 0 };
  for (let run = 0; run < 1500; run += 1) {
    const values = { a: [null] as (string | null)[], b: [null] as (string | null)[] };
    const someKeys = () => (["a", "b"] as const).filter(() => random.chance(0.5));
    const history = Array.from({ length: 6 }, (_, at) => {
      const reads = Object.fromEntries(someKeys().map((key) => [key, random.pick(values[key].slice(-2))]));
      const writes = someKeys().map((key) => [key, random.chance(0.3) ? null : `${key}${at}`] as const);
      for (const [key, value] of writes) values[key].push(value);
      return operation(at, random.chance(0.2) ? Infinity : at + random.below(4), reads, Object.fromEntries(writes));
    });
    const { kind } = checkSerializable(history);
    expect(kind, `history ${run}`).toBe(explains(history, {}) ? "serializable" : "violated");
    seen[kind] += 1;
  }
  expect(Math.min(seen.serializable, seen.violated)).toBeGreaterThan(200);
});
