/** When a finished actor expires (A10), and how its jobs are named. */
import { expect, it } from "vitest";
import {
  type ActorRecord,
  addEffect,
  markFailing,
  numberOf,
  pauseAfter,
  removeJob,
  startExpiry,
  stateText,
  unlessExpired,
} from "#actors/storage/actor-record";
import { latestTime } from "#actors/storage/keys";
import { action, recordWith, timer } from "../made-records.ts";

it.each<[Partial<ActorRecord>, number | undefined, number?]>([
  [{}, 1050],
  [{ keepMs: 0 }, 1000],
  [{ keepMs: Infinity }, latestTime],
  [{ expiresAt: 7 }, 7],
  [{ status: "active" }, undefined],
  [{ jobs: recordWith([action(1)]).jobs }, undefined],
  [{ src: ["kid"] }, 121_000],
  [{ alert: "failed" }, 86_401_000, 1050],
])("an actor that is done at 1000, is kept for 50 ms and has %j expires at %s", (rest, ...times) => {
  const record = recordWith([], { status: "done", keepMs: 50, ...rest });
  startExpiry(record, 1000);
  expect([record.expiresAt, record.freeAt]).toEqual([times[0], times[1]]);
});

it("an actor is absent from the moment of its expiry", () => {
  const record = recordWith([], { expiresAt: 50 });
  expect([49, 50].map((now) => unlessExpired(record, now))).toEqual([record, undefined]);
});

it.each([1, 2 ** 20])("the effect number %i has a seq that a restore does not repeat", (number) => {
  const jobs = [0, 2 ** 32 - 1].flatMap((drawn) => {
    const record = recordWith([], { seq: number - 1 });
    addEffect(record, 0, { kind: "action", name: "mail" }, { below: () => drawn } as never);
    return record.jobs;
  });
  expect([new Set(jobs.map(({ seq }) => seq)).size, ...jobs.map(numberOf)]).toEqual([2, number, number]);
});

it("only the timer of an `after` is remembered as spent", () => {
  const record = recordWith([timer(1, { id: "xstate.after.5.m" }), timer(1, { id: "own" })]);
  for (const job of record.jobs) removeJob(record, job);
  expect([record.jobs, record.spent]).toEqual([[], ["xstate.after.5.m"]]);
});

it("failures are counted, and double the pause up to its limit", () => {
  const job = recordWith([action(1)]).jobs[0]!;
  for (const retryAt of [5, Infinity]) markFailing(job, "no", retryAt);
  expect([job.failure, ...[1, 2, 5000].map((count) => pauseAfter(count))]).toEqual([
    { message: "no", count: 2, retryAt: latestTime },
    250,
    500,
    30_000,
  ]);
});

it("a state is named by its innermost parts", () => {
  expect([stateText("idle"), stateText({ paid: { packing: "box", billing: {} } })]).toEqual([
    "idle",
    "paid.packing.box, paid.billing",
  ]);
});
