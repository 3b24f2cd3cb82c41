// @module-tag sweeps
/** The design of transactions (decision 0028; X1 to X5) in the exhaustive model with two keys, first whole and then without each of its parts. */
import { describe, expect, it } from "vitest";
import { type CommitOptions, type CommitPart, commitParts } from "./commit-rules.ts";
import { exploreCommits } from "./commits.ts";
import { describeViolation } from "../search/report.ts";
import { sized } from "#test/support/short-run";

function explain(options: Partial<CommitOptions>): string {
  const { violation, complete } = exploreCommits(options);
  if (violation !== null) return describeViolation(violation);
  return complete ? "nothing goes wrong" : "cut";
}

const transferAndDelete = { only: ["put A, put B", "delete A", "expire A"] };

describe("with all parts", { timeout: 1_800_000 }, () => {
  const small: [string, Partial<CommitOptions>][] = [
    ["any commit", { writes: 0 }],
    ["a transfer, with disk faults", { writes: 0, only: ["put A, put B"], hasDiskFaults: true }],
    ["a transfer, and a delete or an expiration", transferAndDelete],
  ];
  const large: typeof small = [
    ["any commit and any write, with disk faults", { hasDiskFaults: true }],
    ["any two commits", { commits: 2, writes: 0 }],
  ];
  it.each(sized(small, [...small, ...large]))("the history is strictly serializable: %s", (_, options) => {
    expect(explain(options)).toBe("nothing goes wrong");
  });
});

describe("without one part", { timeout: 600_000 }, () => {
  const where: { readonly [P in CommitPart]?: Partial<CommitOptions> } = {
    hold: { only: ["put A, put B", "put A"] },
    settle: { only: ["check A, put B", "put A"] },
    older: { only: ["check A, put B", "put B"] },
    empty: { only: ["check A, put B", "delete B"] },
    expiry: transferAndDelete,
    reaping: { only: ["check A, put B", "delete B"] },
    named: { only: ["check A, put B", "delete B"] },
    replaced: { only: ["check A, put B", "delete B"] },
  };

  it.each(Object.entries(commitParts) as [CommitPart, string][])("%s, %s", (part) => {
    const found = explain({ ...(where[part] ?? { writes: 0 }), without: [part] });
    expect(found).toMatch(part === "dump" ? /^dump: / : /^serial: /);
  });
});
