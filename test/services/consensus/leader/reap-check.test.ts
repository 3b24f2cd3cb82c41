/** A tombstone counts as held only if every member has confirmed it. PROTOCOL R10, R23. */
import { expect, it } from "vitest";
import { reapFloorKey } from "#protocol/consensus/reap-floor";
import { type Checked, checkMembers, inMessages } from "#services/consensus/leader/reap-check";
import { objectOf } from "#test/services/runtime/fakes";
import { electorateOf, epoch, leaderParts, nack, ok } from "./rounds.ts";

const tombstonesOf = (keys: string[]) => keys.map((key) => ({ key, ballot: { epoch, seq: 1 } }));
const many = Array.from({ length: 257 }, (_, n) => `k${n}`);

function checking(keys: string[], isPatient = false) {
  const parts = leaderParts();
  const results: Checked[] = [];
  const asked: string[] = [];
  parts.objects.write(objectOf(reapFloorKey, epoch, 51, `${epoch}.50`));
  const sendCheck = (to: string, _: number, part: readonly unknown[]) => void asked.push(`${to}:${part.length}`);
  checkMembers({ ...parts, sendCheck }, electorateOf("abc"), tombstonesOf(keys), isPatient, (one) => results.push(one));
  const holds = (from: string, held: string[], reapFloor?: number, req = 1) =>
    parts.rounds.reply(from, req, epoch, { kind: "holding", keys: held, ...(reapFloor && { reapFloor }) });
  return { ...parts, results, asked, holds };
}

it.each([
  [["x"], ["x", "y"]],
  [["x", "y"], ["x"]],
  [
    ["x", "y", "unasked"],
    ["x", "z", "unasked"],
  ],
])("takes the keys that the replies %j and %j share", (first, last) => {
  const { results, holds } = checking(["x", "y", "z"]);
  holds("b", first);
  expect(results).toEqual([]);
  holds("c", last);
  expect(results).toEqual([{ isComplete: true, held: tombstonesOf(["x"]), floor: 0, silent: [], refusers: [] }]);
});

it.each([
  [20, 30, 20],
  [30, 20, 20],
  [60, 70, 50],
  [undefined, 30, 0],
])("takes the lowest of the floors %s, %s and its own 50", (first, last, floor) => {
  const { results, holds } = checking(["x"]);
  holds("b", ["x"], first);
  holds("c", ["x"], last);
  expect(results).toMatchObject([{ floor }]);
});

it.each([nack, ok])("is incomplete after the reply %j, and names who gave it", (body) => {
  const { results, rounds } = checking(["x"]);
  rounds.reply("c", 1, epoch, body);
  expect(results).toMatchObject([{ isComplete: false, refusers: ["c"], silent: ["b", "c"] }]);
});

it("is incomplete if the leadership ends", () => {
  const { results, rounds } = checking(["x"]);
  rounds.stop();
  expect(results).toMatchObject([{ isComplete: false }]);
});

it.each([
  [false, 100],
  [true, 600],
])("gives up on a silent member (patient: %s) after %i ms", async (isPatient, ms) => {
  const { results, holds, clock } = checking(["x"], isPatient);
  holds("b", ["x"]);
  await clock.advance(ms - 1);
  expect(results).toEqual([]);
  await clock.advance(1);
  expect(results).toMatchObject([{ isComplete: false, refusers: [], silent: ["c"] }]);
});

it("splits a long list without losing or repeating a tombstone", () => {
  expect(inMessages(tombstonesOf(many)).flat()).toEqual(tombstonesOf(many));
  expect(checking(many).asked).toEqual(["b:256", "c:256", "b:1", "c:1"]);
});

it.each([true, false])("reports a long list once, as complete only if each part is (%s)", (isComplete) => {
  const { results, holds, rounds } = checking(many);
  holds("b", many);
  if (isComplete) holds("c", many);
  else rounds.reply("c", 1, epoch, nack);
  for (const peer of "bc") holds(peer, many, 0, 2);
  expect(results).toMatchObject([{ isComplete, held: tombstonesOf(many) }]);
});
