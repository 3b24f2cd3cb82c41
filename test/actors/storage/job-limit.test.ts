/** The limit of pending jobs refuses only a change that adds some (A10). */
import { expect, it } from "vitest";
import { BacklogError } from "#actors/errors";
import { maxJobs } from "#actors/storage/actor-record";
import { checkJobs } from "#actors/storage/job-limit";
import { action, message, recordWith, timer } from "../made-records.ts";

const timers = Array<object>(maxJobs).fill(timer(1));

function refusalOf(jobs: object[], before: number, except?: "action"): unknown {
  try {
    return checkJobs("a", recordWith(jobs), before, except);
  } catch (error) {
    return error;
  }
}

it("lets an actor at the limit end, and one past it go on", () => {
  expect(refusalOf([...timers, message(1, "b", "stop"), message(1, "b", "end")], maxJobs)).toBeUndefined();
  expect(refusalOf([...timers, timer(1)], maxJobs + 1)).toBeUndefined();
  expect(refusalOf([...timers, action(1)], maxJobs, "action")).toBeUndefined();
});

it("says whether the step or the backlog is the cause, and whether earlier actions could make room", () => {
  const jobs = [...timers, message(1, "b"), action(1)];
  expect(String(refusalOf(jobs, 400))).toContain("alone starts 402");
  expect(String(refusalOf(jobs, 401))).toContain("has 401 already");
  expect(
    [
      [action(1), ...timers],
      [...timers, action(1)],
    ].map((all) => refusalOf(all, maxJobs) instanceof BacklogError),
  ).toEqual([true, false]);
});
