/** What a failing job shows of the causes of its error. */
import { expect, it } from "vitest";
import { mismatch } from "#actors/errors";
import { diagnose } from "#actors/storage/diagnosis";
import { action, failing, recordWith } from "../made-records.ts";

it.each([
  ["connect ECONNREFUSED", "connect ECONNREFUSED"],
  ["no route", "ECONNREFUSED: no route"],
])("the cause %j of a mismatch is shown with its code once", (message, shown) => {
  const record = recordWith([action(0, failing(1))], { value: "busy" });
  const cause = Object.assign(new Error(message), { code: "ECONNREFUSED" });
  diagnose(record, record.jobs[0]!, mismatch("a", record, "its migration has failed", cause));
  expect(record.jobs[0]!.failure?.causes).toEqual([shown]);
});
