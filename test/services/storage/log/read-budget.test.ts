/** Reads of a slow disk take only a part of each turn. */
import { expect, it } from "vitest";
import { maxReadMs, overdrawnMs, ReadBudget } from "#services/storage/log/read-budget";

it("admits waiting readers in their order, as many in a turn as fit, unless their owner has cancelled", () => {
  let nowMs = 100;
  const turns: (() => void)[] = [];
  const budget = new ReadBudget({ now: () => nowMs, defer: (turn) => turns.push(turn) });
  const read = (ms: number) => (
    budget.spend(() => (nowMs += ms)),
    [budget.isExhausted, budget.isOverdrawn, turns.length]
  );
  expect([maxReadMs - 1, 1, overdrawnMs - maxReadMs].map(read)).toEqual([
    [false, false, 0],
    [true, false, 1],
    [true, true, 1],
  ]);
  const [kept, cancelled] = [{}, {}];
  const said: string[] = [];
  for (const [at, owner] of [kept, cancelled, kept].entries())
    budget.wait(owner, (isAdmitted) => {
      said.push(`${at} ${isAdmitted}`);
      if (isAdmitted) read(maxReadMs);
    });
  budget.cancel(cancelled);
  for (const expected of ["1 false", "0 true", "2 true"]) {
    expect(said.splice(0)).toEqual([expected]);
    turns.shift()?.();
  }
});
