// @module-tag repeats
/** The mutation scores of Quorate's machines, with plans made anew. docs/internals/TEST_GENERATOR.md has the figures. */
import { describe, expect, it } from "vitest";
import { mutate, type MutationReport } from "#coverage/mutate/mutate";
import { planWithSearch } from "#coverage/check/plan-tests";
import { isFull } from "#test/support/short-run";
import { models } from "./models.ts";

/**
 * No planned test tells these apart, but others do: test/machines/peer/members.test.ts ("finds out by asking") the first, and
 * peer-trust.test.ts ("a member in repair") the second.
 */
const open = ["pending|xstate.after.pendingTimeout.peer.pending|1 ", '"repair" is entered without forgetCopy'];

/** The mutants of these charts take most of a minute, so only `npm run test:full` runs them. */
const large = ["peer", "manager", "exchange"];

describe.each(Object.entries(models).filter(([name]) => isFull || !large.includes(name)))("%s", (name, model) => {
  let found: MutationReport;

  it("kills at least 97% of the mutants that are not equivalent", { timeout: 600_000 }, () => {
    found = mutate(model, planWithSearch(model));
    expect(found.score).toBeGreaterThanOrEqual(0.97);
    // What lives, lives because nothing that was explored tells it apart.
    expect(found.survivors.filter(({ isLike, text }) => !isLike && !open.some((one) => text.startsWith(one)))).toEqual(
      [],
    );
  });

  if (name === "peer") {
    it("kills nearly as many with the equivalent ones counted as survivors", () => {
      expect(found.killed / found.mutants).toBeGreaterThanOrEqual(0.965);
    });
  }
});
