/**
 * Data under the rule of trust, to small bounds. Larger ones are in docs/RELIABILITY.md. Then the same without one part of the rules: each time
 * something must be lost. Source: docs/decisions/0015; PROTOCOL R1, R3, R10, R12, R14, R16-R21.
 */
import { describe, expect, it } from "vitest";
import { ensembles, exploreData } from "#simulation/explore/data";
import { parts, type DataOptions, type RulePart } from "#simulation/explore/data-rules";
import { describeViolation } from "#simulation/explore/report";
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

describe("with all parts of the rules", { timeout: 600_000 }, () => {
  const small: [string, Partial<DataOptions>][] = [
    ["three members, a lost disk and a damaged object", { ...three, damages: 1 }],
    ["five members", five],
    ["clients settle the key", { ...ensembles.three, losses: 0, asksToSettle: true }],
  ];
  const large: typeof small = [
    ["three members, a lost disk", ensembles.three],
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
    "R10 epoch": three,
    "R10 change": moved,
    "R12 copied": moved,
    "R12 began": moved,
    "R14 write": moved,
    "R14 read": moved,
    R16: three,
    R17: { ...ensembles.three, losses: 0 },
    "R17 all": { ...ensembles.three, losses: 0, asksToSettle: true },
    R18: three,
    "R18 copy": { ...returned, asksToSettle: true },
    R19: three,
    R20: five,
    "R21 read": three,
    "R21 lead": three,
    joined: returned,
    serves: three,
    deletes: returned,
  };
  const returns: readonly RulePart[] = ["R10 holds", "R10 epoch", "R10 change", "joined", "deletes"];

  // The search without "R18 copy" takes as long as all others together.
  const chosen = Object.entries(parts).filter(([part]) => isFull || part !== "R18 copy");

  it.each(chosen as [RulePart, string][])("%s: %s", (part) => {
    expect(explain({ ...where[part], without: [part] })).toMatch(returns.includes(part) ? /^returned: / : /^lost: /);
  });
});
