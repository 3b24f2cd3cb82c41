/** What an ending actor keeps, sends, and records as dropped. */
import { expect, it } from "vitest";
import type { ActorRecord } from "#actors/storage/actor-record";
import { takeDrops } from "#actors/storage/drops";
import { discardActor, endActor, stopChild } from "#actors/storage/endings";
import { action, childOf, failing, message, promise, recordWith, stored, timer } from "../made-records.ts";

const jobsOf = ({ jobs }: ActorRecord) =>
  jobs.map((job) =>
    job.kind === "message" ? `${"isDeletion" in job.message ? "delete" : job.message.type} ${job.to}` : job.kind,
  );
const busy = (rest = {}) =>
  recordWith([timer(9), stored(1), action(1), message(1, "a"), message(1, "a/L.1/2", "stop")], {
    children: [childOf(1), childOf(2, { state: "stopping" })],
    ...rest,
  });

it("keeps actions and messages, stops each child once, and tells the parent last", () => {
  const record = busy();
  endActor(record, "a/L.1", { status: "done", value: 7 }, 5);
  expect(jobsOf(record)).toEqual(["action", "event a", "stop a/L.1/2", "stop a/L.1/1", "end a"]);
  expect([record, takeDrops(record, 5).drops]).toMatchObject([{ status: "done", result: 7 }, [{ kind: "event" }]]);
});

it.each([
  ["active", ["delete a/L.1/1", "end a"]],
  ["done", []],
])("the deletion of an actor that is %s keeps only its stops, and records its work as drops", (status, sent) => {
  const record = busy({ status });
  discardActor(record, "a/L.1", 5);
  expect(jobsOf(record)).toEqual(["stop a/L.1/2", ...sent]);
  expect(takeDrops(record, 5).drops.map(({ kind }) => kind)).toEqual(["event", "action", "message"]);
});

it.each([
  [{}, 0],
  [{ attempts: 1 }, 1],
])("a stopped promise with %j makes %i drops", (rest, count) => {
  const child = childOf(1, { isMachine: false });
  const record = recordWith([promise(1, { child: 2 }), promise(1, rest)], { children: [child] });
  stopChild(record, "a", child, 5);
  expect([child.state, record.jobs, takeDrops(record, 5).drops.length]).toMatchObject(["ended", [{ child: 2 }], count]);
});

it("a stop brings the retry of the message before it forward", () => {
  const record = recordWith([message(1, "a/L.1", "event", failing(900))]);
  stopChild(record, "a", childOf(1), 5);
  expect(record.jobs[0]?.failure?.retryAt).toBe(5);
});
