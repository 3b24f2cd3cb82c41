/** A node tracks the ensembles in which it follows another node. Source: PROTOCOL R11, R22; decision 0018. */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { bucketOf, Buckets, isEqualIn, textOf } from "#services/consensus/heartbeats/commit-sums";
import { FollowedEnsembles } from "#services/consensus/heartbeats/followed-ensembles";
import { commitOf } from "./commits.ts";

describe("what a node follows", () => {
  function followers(count: number, commitAt = 0) {
    const followed = new FollowedEnsembles();
    const silent: string[] = [];
    for (let index = 0; index < count; index += 1) {
      const ensemble = `e${index}`;
      const leaderSilent = (): void => {
        silent.push(ensemble);
        followed.remove(ensemble);
      };
      followed.add({ ensemble, commitAt: () => commitAt, askedAt: () => index, leaderSilent }, commitOf(ensemble));
    }
    return { followed, silent };
  }

  it("when a leader's node is silent, its followers are told in turns, first those that clients ask for", () => {
    const { followed, silent } = followers(70);
    followed.sweep(449, 450);
    expect(silent).toEqual([]);
    followed.sweep(450, 450);
    expect(silent).toEqual(Array.from({ length: 50 }, (_, index) => `e${69 - index}`));
    followed.sweep(550, 450);
    expect(silent).toHaveLength(70);
  });

  it("a leader whose own commits come is not silent, whatever beats say", () => {
    const { followed, silent } = followers(3, 400);
    followed.sweep(600, 450);
    expect(silent).toEqual([]);
    followed.lose();
    followed.sweep(600, 450);
    expect(silent).toHaveLength(3);
  });
});

it("a follower's promise ends with the latest lease that it has granted, whether all buckets match or only some (R11)", () => {
  const ensembles = ["e", "f", "g"];
  expect(new Set(ensembles.map(bucketOf)).size).toBe(3);
  const beat = fc.record({
    afterMs: fc.nat(200),
    leaseMs: fc.constantFrom(100, 300, 3000),
    differing: fc.oneof(fc.constant([]), fc.subarray(ensembles)),
  });
  fc.assert(
    fc.property(fc.array(beat, { size: "medium" }), (beats) => {
      const followed = new FollowedEnsembles();
      const expected = new Map(ensembles.map((ensemble) => [ensemble, { at: -Infinity, promisedUntil: -Infinity }]));
      for (const ensemble of ensembles)
        followed.add(
          { ensemble, commitAt: () => 0, askedAt: () => 0, leaderSilent: () => undefined },
          commitOf(ensemble),
        );
      let now = 0;
      for (const { afterMs, leaseMs, differing } of beats) {
        now += afterMs;
        const leaders = new Buckets();
        for (const one of ensembles)
          leaders.toggle(bucketOf(one), textOf(commitOf(one, differing.includes(one) ? 2 : 1)));
        const equal = followed.compare(leaders.snapshot(), now, leaseMs);
        for (const [ensemble, contact] of expected) {
          const matches = !differing.includes(ensemble);
          if (matches)
            Object.assign(contact, { at: now, promisedUntil: Math.max(contact.promisedUntil, now + leaseMs) });
          expect(isEqualIn(equal, bucketOf(ensemble))).toBe(matches);
          expect(followed.contactOf(ensemble)).toEqual(contact);
        }
      }
    }),
  );
});
