// @module-tag sweeps
/**
 * Data under the rule of trust, to small bounds. Larger ones are in docs/internals/RELIABILITY.md. Then the same without one part of the rules: each time
 * something must be lost. Source: docs/internals/decisions/0015; PROTOCOL R1, R3, R10, R12, R14, R16-R21, R23, R24.
 */
import { describe, expect, it } from "vitest";
import { ensembles, exploreData } from "./data.ts";
import { parts, type DataOptions, type RulePart } from "./data-rules.ts";
import { describeViolation } from "../search/report.ts";
import { isFull, sized } from "#test/support/short-run";

function explain(options: Partial<DataOptions>): string {
  const { violation, complete } = exploreData(options);
  if (violation !== null) return describeViolation(violation);
  return complete ? "nothing goes wrong" : "cut";
}

const [three, five, moved, returned] = [
  { ...ensembles.three, epochs: 2 },
  { ...ensembles.five, epochs: 2, writes: 1, losses: 0 },
  { ...ensembles.moved, losses: 0 },
  { ...ensembles.returned, losses: 0 },
] as const;
const settling = { ...ensembles.three, losses: 0, asksToSettle: true };

describe("with all parts of the rules", { timeout: 600_000 }, () => {
  const small: [string, Partial<DataOptions>][] = [
    ["three members, a lost disk and a damaged object", { ...three, damages: 1 }],
    ["five members", five],
    ["clients settle the key", settling],
  ];
  const large: typeof small = [
    ["three members, a lost disk", ensembles.three],
    ["clients settle the key, and an object is damaged", { ...settling, damages: 1 }],
    [
      "one member is replaced by another, with all faults",
      { ...moved, epochs: 2, losses: 1, damages: 1, slowCopies: 1 },
    ],
    ["a member is removed, and added again", { ...returned, asksToSettle: true }],
  ];
  it.each(sized(small, [...small, ...large]))("nothing is lost, and nothing returns: %s", (_, options) => {
    expect(explain(options)).toBe("nothing goes wrong");
  });
});

describe("without one part", { timeout: 600_000 }, () => {
  const where: { readonly [P in RulePart]: Partial<DataOptions> } = {
    R1: three,
    R3: three,
    "R10 holds": returned,
    "R10 copying": { ...three, losses: 0, slowCopies: 1 },
    "R10 change": moved,
    "R12 copied": moved,
    "R12 began": moved,
    "R14 write": moved,
    "R14 read": moved,
    R16: three,
    R17: { ...ensembles.three, losses: 0 },
    "R17 quorum": settling,
    R18: three,
    "R18 copy": settling,
    R19: three,
    R20: five,
    "R21 read": three,
    "R21 lead": three,
    "R23 refuses": three,
    "R23 stored": three,
    "R23 copied": three,
    "R23 deletes": three,
    "R24 ignores": settling,
    "R24 yields": settling,
    "R24 later": settling,
    "R24 leader": settling,
    "R24 repair": { ...settling, damages: 1 },
    joined: returned,
    serves: three,
    deletes: returned,
  };
  const returns = /^(R10|R23|joined|deletes)/;

  // The search without "R24 repair" takes almost as long as all others together.
  const chosen = Object.entries(parts).filter(([part]) => isFull || part !== "R24 repair");

  it.each(chosen as [RulePart, string][])("%s: %s", (part) => {
    expect(explain({ ...where[part], without: [part] })).toMatch(returns.test(part) ? /^returned: / : /^lost: /);
  });
});
