/** A record has the lowest format whose release handles it correctly. */
import { expect, it } from "vitest";
import type { ActorRecord } from "#actors/storage/actor-record";
import { formatOf } from "#actors/storage/format";
import { action, failing, message, promise, recordWith, stored, timer } from "../made-records.ts";

it.each<[object[], Partial<ActorRecord>, number]>([
  [[timer(3), stored(2), message(4, "a/L.1"), promise(1), action(1, { failed: 1 })], {}, 1],
  [[], { terms: [], status: "done" }, 1],
  [[], { hasColocated: true }, 2],
  [[], { hasForgotten: true }, 2],
  [[timer(1, { isUnknown: true }), action(1)], {}, 2],
  [[message(1, "b", "event", { isAfterEnd: true })], {}, 2],
  [[message(1, "a/L.c1")], {}, 2],
  [[message(1, "b", "start", { message: { type: "start", error: "skipped" } })], {}, 2],
  [[action(1, { isOptional: true })], {}, 2],
  [[action(1, { isPartial: true })], {}, 2],
  [[promise(1, { failed: 1 })], {}, 2],
  [[message(1, "b", "event", failing(9)), message(2, "c")], {}, 2],
  [[timer(1), action(1, { lane: "paced/x" })], {}, 3],
  [[], { terms: [] }, 4],
  [[], { terms: ["term"], status: "done" }, 4],
])("the jobs %j with %j need format %i", (jobs, rest, format) => {
  expect(["a", "a/L.c1"].map((address) => formatOf(address, recordWith(jobs, rest)))).toEqual([
    format,
    Math.max(2, format),
  ]);
});
