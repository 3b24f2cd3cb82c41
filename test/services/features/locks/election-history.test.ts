/** An observer gets each change of its election that it has missed. */
import { expect, it } from "vitest";
import { ElectionHistory } from "#services/features/locks/election-history";

const holder = { token: [5, 1] as const, weight: 1, value: "" };

it("lists the changes after a cursor, or all for the cursor of another leader", () => {
  const history = new ElectionHistory(5);
  history.add("e", holder);
  const { cursor } = history;
  history.add("other", holder);
  history.add("e", null);
  expect([cursor, "4.9", history.cursor].map((from) => history.since("e", from, 1000))).toEqual([
    [null],
    [holder, null],
    [],
  ]);
});

it("keeps the last 1,000 changes, and sends the newest that fit", () => {
  const history = new ElectionHistory(5);
  for (let n = 0; n <= 1000; n += 1) history.add("e", n < 999 ? holder : null);
  expect(history.since("e", "5.0", Infinity)).toHaveLength(1000);
  expect([9, 10].map((bytes) => history.since("e", "5.0", bytes))).toEqual([[null], [null, null]]);
});
