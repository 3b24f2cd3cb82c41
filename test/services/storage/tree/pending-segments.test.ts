import { expect, it } from "vitest";
import { PendingSegments } from "#services/storage/tree/pending-segments";

const [one, two] = [Buffer.from("one"), Buffer.from("two")];

function release(pending: PendingSegments, token: number): number[] {
  const settled: number[] = [];
  pending.release(token, (index) => settled.push(index));
  return settled;
}

it("returns the writes in the order of their indices, and serves them until they are released", () => {
  const pending = new PendingSegments();
  pending.set(100, one);
  pending.set(9, null);
  const { token, writes } = pending.take();
  expect(writes).toEqual([
    { index: 9, content: undefined },
    { index: 100, content: one },
  ]);
  expect([pending.get(9), pending.get(100), pending.isEmpty]).toEqual([null, one, false]);
  expect(release(pending, token)).toEqual([100, 9]);
  expect([pending.get(9), pending.isEmpty]).toEqual([undefined, true]);
});

it("keeps a segment that has changed again since its checkpoint began", () => {
  const pending = new PendingSegments();
  pending.set(1, one);
  const { token } = pending.take();
  pending.set(1, null);
  expect([release(pending, token), pending.get(1), [...pending.indices()]]).toEqual([[], null, [1]]);
});

it("does not bring an older content back when a newer one is durable first", () => {
  const pending = new PendingSegments();
  pending.set(1, one);
  const older = pending.take().token;
  pending.set(1, two);
  expect(release(pending, pending.take().token)).toEqual([1]);
  expect([pending.get(1), release(pending, older)]).toEqual([undefined, []]);
});
