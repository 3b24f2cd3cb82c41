/** The order of an actor's jobs. Each expected number is a position in the list of jobs, from 1. */
import { expect, it } from "vitest";
import {
  dueStepJob,
  earliestTimer,
  firstInput,
  nextStepJob,
  runnableEffects,
  wakeKeyOf,
} from "#actors/storage/schedule";
import { Keys } from "#actors/storage/keys";
import { action, failing, message, promise, recordWith, result, stored, timer } from "../made-records.ts";

it.each([
  ["the earliest timer, and of equal ones the first", [timer(60), timer(50), timer(50)], 2],
  ["a timer at its deadline", [timer(100)], 1],
  ["nothing that comes later", [timer(101), stored(101), result(101)], undefined],
  ["an event before a deadline", [timer(50), stored(49)], 2],
  ["a timer before an event at its deadline", [stored(50), timer(50)], 2],
  ["a result before a deadline", [timer(50), result(49)], 2],
  ["a timer before a result at its deadline", [result(50), timer(50)], 2],
  ["a result before a later event", [stored(50), result(49)], 2],
  ["an event before a result of the same time", [result(50), stored(50)], 2],
  ["the event that was stored first", [stored(70), stored(40), timer(50)], 1],
  ["an event whose clock is further ahead than the timer is late", [timer(91), stored(111)], 2],
  ["a timer that is later than an event's clock is ahead", [timer(91), stored(110)], 1],
  ["no timer behind a failing result", [timer(50), result(49, failing(0))], undefined],
  ["a timer before a failing result", [timer(50), result(50, failing(0))], 1],
  [
    "no job that is set aside, unknown or running",
    [stored(1, { isSetAside: true }), timer(1, { isUnknown: true }), promise(1)],
    undefined,
  ],
])("the first input at the time 100 is %s", (_, jobs, seq) => {
  expect(firstInput(recordWith(jobs), 100, 100)?.seq).toBe(seq);
});

it("a timer fires neither before the clock nor before the time that is asked for", () => {
  const record = recordWith([timer(50), timer(60, { isUnknown: true })]);
  expect([firstInput(record, 100, 49), firstInput(record, 49, 100), earliestTimer(record, "unknown")?.seq]).toEqual([
    undefined,
    undefined,
    2,
  ]);
});

it.each([
  ["a message before a timer of the same time", [timer(5), message(5, "b")], 2],
  ["the message that was sent first", [message(9, "b"), message(5, "c")], 1],
  [
    "behind a failing message only one for another receiver",
    [message(1, "b", "event", failing(50)), message(2, "b"), message(3, "c")],
    3,
  ],
  ["an event that was set aside, at its retry", [timer(9), stored(1, { isSetAside: true, ...failing(8) })], 2],
  ["the event that was stored first", [stored(9), stored(5), action(1)], 1],
  ["a timer, whatever results wait", [result(1), timer(5)], 2],
])("the next step is %s", (_, jobs, seq) => {
  expect(nextStepJob(recordWith(jobs))?.seq).toBe(seq);
});

it("a job is due at its time, or at once if its sender's clock is ahead", () => {
  const jobs = [timer(50), stored(101), timer(101), stored(100), stored(101, failing(200))];
  expect(jobs.map((job) => dueStepJob(recordWith([job]), 50, 100) !== undefined)).toEqual([
    true,
    true,
    false,
    false,
    false,
  ]);
});

it("all promises run beside the oldest action, and one that has ended leaves its lane", () => {
  const lane = "paced/x";
  const effects = runnableEffects(
    recordWith([timer(1), action(2, failing(7)), action(1), promise(3, { lane }), result(4, { lane })]),
  );
  const keys = new Keys("kind");
  expect(effects.map((job) => wakeKeyOf(keys, "a", job))).toEqual([
    keys.wake("effects", 7, "a", 2),
    keys.wake(lane, 3, "a", 4),
    keys.wake("effects", 0, "a", 5),
  ]);
});
