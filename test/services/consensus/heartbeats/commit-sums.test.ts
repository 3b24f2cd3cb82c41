/** Two nodes compare what one leads and the other follows by sums. Source: PROTOCOL R22, docs/internals/decisions/0018. */
import { expect, it } from "vitest";
import { beatBuckets } from "#protocol/messages";
import { bucketOf, Buckets, type CarriedCommit, isEqualIn, textOf } from "#services/consensus/heartbeats/commit-sums";
import { commitOf } from "./commits.ts";

const commit: CarriedCommit = { ensemble: "e", leader: "n1", member: "n2", ballot: { epoch: 3, seq: 1 } };

function bucketsOf(...commits: readonly CarriedCommit[]): Buckets {
  const buckets = new Buckets();
  for (const one of commits) buckets.toggle(7, textOf(one));
  return buckets;
}

const isEqual = (one: Buckets, other: Buckets): boolean => isEqualIn(one.equalTo(other.sums), 7);

it.each([
  ["ensemble", { ensemble: "f" }],
  ["leader", { leader: "n3" }],
  ["member", { member: "n3" }],
  ["epoch", { ballot: { epoch: 4, seq: 1 } }],
  ["seq", { ballot: { epoch: 3, seq: 2 } }],
])("another %s gives another sum", (_, change) => {
  expect(isEqual(bucketsOf(commit), bucketsOf({ ...commit, ...change }))).toBe(false);
});

it("the sum does not depend on the order, and an entry can be taken away", () => {
  const other = { ...commit, ensemble: "f" };
  expect(isEqual(bucketsOf(commit, other), bucketsOf(other, commit))).toBe(true);
  const buckets = bucketsOf(commit, other);
  expect(isEqual(buckets, bucketsOf(commit))).toBe(false);
  buckets.toggle(7, textOf(other));
  expect(isEqual(buckets, bucketsOf(commit))).toBe(true);
});

it("one bucket that differs says nothing about the others", () => {
  const equal = bucketsOf(commit).equalTo(new Buckets().sums);
  const unequal = Array.from({ length: beatBuckets }, (_, bucket) => bucket).filter(
    (bucket) => !isEqualIn(equal, bucket),
  );
  expect(unequal).toEqual([7]);
});

it("ensembles are spread over all buckets", () => {
  const met = new Set(Array.from({ length: 1000 }, (_, index) => bucketOf(`ensemble${index}`)));
  expect(met.size).toBe(beatBuckets);
});

it("names cannot be taken for one another", () => {
  expect(textOf({ ...commitOf("e"), leader: "n", member: "1n2" })).not.toBe(
    textOf({ ...commitOf("e"), leader: "n1", member: "n2" }),
  );
});
