/** A long scrub leaves most of the time to the node's other work. */
import { expect, it } from "vitest";
import { restsOf } from "#services/storage/rests";

it("rests four times as long as each step took, at most 200 ms, and not in the first half second", async () => {
  let nowMs = 0;
  const rests: number[] = [];
  const setTimer = (callback: () => void, ms: number) => (rests.push(ms), (nowMs += ms), callback());
  const rest = restsOf({ now: () => nowMs, wall: () => 0, setTimer, clearTimer() {}, defer() {} });
  for (const workMs of [495, 10, 3, 100]) {
    nowMs += workMs;
    await rest?.();
  }
  expect(rests).toEqual([40, 12, 200]);
});
