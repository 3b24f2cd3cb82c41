/** The record of a handover never makes a session older than it is. Rule L8 of docs/reference/GUARANTEES.md. */
import { expect, it } from "vitest";
import { decodeAges, encodeAges, type SessionAge } from "#services/features/locks/session-ages";

const listed = Array.from({ length: 100 }, (_, age): SessionAge => [`session-${age}`, "owner", 3000, age]);

it("a record that has no room for all sessions lists the oldest, and says nothing of the others", () => {
  const record = encodeAges(7, { silentMs: 60_000, listed }, 1000);
  const ages = decodeAges(record, 8);
  expect([record.length <= 1000, ages.silentMs, ages.listed[0]]).toEqual([true, 0, listed.at(-1)]);
});

it("only the leader of the next epoch uses a record", () => {
  const record = encodeAges(7, { silentMs: 60_000, listed }, 100_000);
  expect([7, 8, 9].map((epoch) => decodeAges(record, epoch).silentMs)).toEqual([0, 60_000, 0]);
});
